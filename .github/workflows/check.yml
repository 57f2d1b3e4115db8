name: check

"on":
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        # The oldest that hadb supports, and Debian 13's.
        python: ["3.10", "3.13"]
    steps:
      - uses: actions/checkout@v4
        with:
          # Some tests read earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
          cache: pip
          cache-dependency-path: test/requirements.txt
      - run: make check
