# The hooks call make, so that they use the pinned tools and the same files as CI.
repos:
  - repo: local
    hooks:
      - id: style
        name: ruff, ShellCheck, salt-lint, yamllint
        entry: make style
        language: system
        pass_filenames: false
      - id: types
        name: mypy
        entry: make types
        language: system
        types: [python]
        pass_filenames: false
