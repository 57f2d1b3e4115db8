# `make help` lists the targets; docs/development.md describes the tiers of tests. Python tools live in venvs outside the checkout.
CACHE  ?= $(HOME)/.cache/hadb
PYTHON ?= python3
DISTRO ?= debian13
SALT   ?= 3008.3
VENV   := $(CACHE)/venv
OLD    := $(CACHE)/venv-3006
NOVA   := $(CACHE)/venv-nova
OSLO   := $(CACHE)/venv-2023.1
KOLLA  := $(CACHE)/venv-kolla
PY     := $(VENV)/bin/python
LAB    := test/lab/lab
# Makes targets in sequence, whatever becomes of each, and ends with their times and one verdict.
STEPS  := $(PYTHON) test/steps.py
CHECK  := venv style types unit-new
HARNESS := test/unit/harness test/unit/lab test/unit/scenario test/unit/bench
PRODUCT := _beacons _modules _output _states _runners _utils
IMPORTS = PYTHONPATH=_utils:test/lab:test:test/tool
FIGURES = $(IMPORTS) $(PY) -m manual_figures
# test/steps.py reads each target's report.
REPORT  = -q --junit-xml=build/$@.xml

export HADB_CACHE ?= $(CACHE)
# The tests start Python again and again.
unexport PYTHONDONTWRITEBYTECODE

.DEFAULT_GOAL := help
# Two cores carry one lab, and a machine is checked before anything is installed on it.
.NOTPARALLEL:
.PHONY: $(shell sed -n 's/^\([a-z][a-z-]*\):.*/\1/p' Makefile)

help: ## this list
	@awk -F':.*## ' '/^[a-z-]+:.*## / {printf "  make %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: machine host ## two blank nodes become a fenced database, watched live; leaves the lab running
	test/demo --distro $(DISTRO) --salt $(SALT)

cloud: setup $(NOVA)/.ready ## Keystone, Placement, Glance and Nova on the lab of `make demo`, until Ctrl-C; empties their databases
	$(IMPORTS) $(PY) -m scenario.cloud

check: ## lint, types, unit and render tests; no root, no lab; a few minutes
	@$(STEPS) $(CHECK)

test: machine ## what CI runs: check, then a real pair is built, broken and restored; about twenty minutes
	@$(STEPS) $(CHECK) host alerts images smoke

test-all: machine ## also the harness, both Salts, the real tools, 26 faults, and coverage; an hour
	@HADB_COVERAGE=1 $(STEPS) $(CHECK) harness unit-old host orchestration-new orchestration-old untimed timed coverage images scenario

OLD_PYTHON := $(shell test/old-python)

faults: setup $(NOVA)/.ready $(OSLO)/.ready $(KOLLA)/.ready $(if $(OLD_PYTHON),$(OLD)/.ready) ## every fault, function, upgrade and tool, in shards; runs those without a result. MINUTES=m, SHARDS=a,b or outdated, DRY_RUN=1
	$(IMPORTS) $(PY) -m scenario.gate $(if $(MINUTES),--minutes $(MINUTES)) $(if $(SHARDS),--shards '$(SHARDS)') $(if $(DRY_RUN),--dry-run)

release: venv ## when `make faults` has passed: set the version, build the wheel, commit and tag. VERSION=x.y.z, UNAFFECTED=a,b, DRY_RUN=1
	$(IMPORTS) $(PY) tools/release.py '$(VERSION)' --unaffected '$(UNAFFECTED)' $(if $(DRY_RUN),--dry-run)

lint: style types ## ruff, ShellCheck, salt-lint, yamllint, types and the house rules

# salt-lint's rule 205 wants every file to end in .sls, also the .jinja files.
style: venv
	xargs $(VENV)/bin/shellcheck --shell=sh --severity=error <test/older/shell.txt
	files=$$(test/newer shell) && $(VENV)/bin/shellcheck --external-sources $$files
	files=$$(test/newer lines) && $(VENV)/bin/ruff check --select E501 $$files
	$(VENV)/bin/ruff check $(PRODUCT) test tools
	files=$$(test/newer layout) && $(VENV)/bin/ruff format --check $$files
	files=$$(test/newer sls) && $(VENV)/bin/salt-lint -x 205 $$files
	$(VENV)/bin/yamllint -c .yamllint pillar.example hadb/parameters FORMULA kitchen.yml mkdocs.yml .github .pre-commit-config.yaml
	$(VENV)/bin/vermin --quiet --no-tips --violations --target=3.10- $(PRODUCT)

# One folder at a time: a module and a state of the same name are two files to Salt and one to the type checker.
types: venv
	for place in _beacons _modules _output _states _runners '_utils|tools|test'; do \
	    test/newer types | grep -E "^($$place)/" | xargs -r $(VENV)/bin/mypy || exit 1; done

# With the files named, those that no test imports count too.
SOURCES = $$(find $(PRODUCT) -name '*.py')

unit: ## unit, render and loader tests with both Salts, and what they cover
	@HADB_COVERAGE=1 $(STEPS) unit-new unit-old
	$(VENV)/bin/coverage report --skip-covered $(SOURCES)

MEASURE = $(if $(HADB_COVERAGE),--cov --cov-append --cov-report=)

unit-new: venv
	rm -rf build/coverage && mkdir -p build/coverage
	$(VENV)/bin/pytest $(REPORT) $(MEASURE) -n 2 --dist loadfile $(HARNESS:%=--ignore=%) test/unit test/render

# The node's services are measured only in part (docs/development.md), so the rest has a higher floor of its own.
SERVICES := */dbbackup*.py,*/hadb_core/ops/backup*,*/hadb_core/ops/*restores.py,*/hadb_core/backup/*,*/hadb_core/monitor/*,*/hadb_core/port/holder.py,*/hadb_core/effects/daemon.py

coverage: venv
	$(VENV)/bin/coverage report --skip-covered --fail-under=90 $(SOURCES)
	$(VENV)/bin/coverage report --omit='$(SERVICES)' --format=total --fail-under=95 $(SOURCES)

harness: venv ## the tests of the lab, the scenarios, the bench and what runs them
	$(VENV)/bin/pytest $(REPORT) -n 2 --dist loadfile $(HARNESS)

expected: venv ## renew the expected texts in the tests after a change of words; then read the diff
	PATH=$(VENV)/bin:$$PATH pytest -q -n 0 -W ignore --tb=line --inline-snapshot=create,fix test/unit test/render $(if $(ONLY),-k '$(ONLY)') || true
	git diff --stat test

orchestration: ## hadb.orch on a real master and two minions without effects, with both Salts
	@$(STEPS) orchestration-new-all orchestration-old-all

orchestration-new: venv
	$(VENV)/bin/pytest $(REPORT) test/orchestration -m 'not faults'

orchestration-new-all: venv
	$(VENV)/bin/pytest $(REPORT) test/orchestration

ifdef OLD_PYTHON
# The pure core is tested once; what touches Salt (loader, rendering, every module and state) with both.
unit-old: $(OLD)/.ready
	$(OLD)/bin/pytest $(REPORT) -n 2 --dist loadfile test/render $$(grep -rl --include='test_*.py' $(HARNESS:test/unit/%=--exclude-dir=%) 'from support import' test/unit)

orchestration-old: $(OLD)/.ready
	$(OLD)/bin/pytest $(REPORT) test/orchestration -m old_salt

orchestration-old-all: $(OLD)/.ready
	$(OLD)/bin/pytest $(REPORT) test/orchestration
else
unit-old orchestration-old orchestration-old-all:
	@$(STEPS) --skip 'Salt 3006 needs Python 3.10 or 3.11 with venv on the PATH' $@
endif

tool: ## real crm, cibadmin, corosync, mariadb and ipmi_sim in chroots, no daemons of the host
	@$(STEPS) untimed timed

# The one tool test of `make test`: it needs no chroot, only promtool from the package prometheus.
alerts: venv
	$(VENV)/bin/pytest $(REPORT) test/tool/test_alerts.py

TOOL_TIER ?= and not faults

# Each stands alone, and goes to the worker that is free.
untimed: venv host
	$(VENV)/bin/pytest $(REPORT) $(MEASURE) -n 4 --dist load --maxschedchunk 1 test/tool -m 'not timed $(TOOL_TIER)'

# They mostly wait, so four run at a time. Those of one file build on each other, and stay with one worker.
timed: venv host
	$(VENV)/bin/pytest $(REPORT) $(MEASURE) -n 4 --dist loadfile test/tool -m 'timed $(TOOL_TIER)'

tool-everywhere: $(NOVA)/.ready
	@TOOL_TIER= $(STEPS) untimed timed

images: machine host
	$(LAB) images --distro $(DISTRO) --salt $(SALT)

# After a failure every further test would build the pair again.
smoke: setup
	$(VENV)/bin/pytest $(REPORT) --exitfirst test/scenario -m smoke

scenario: setup ## in the lab: refusals, an interrupted build, 26 faults and a restore
	$(VENV)/bin/pytest $(REPORT) test/scenario -m 'smoke or nightly'

# The lab's shards in one process, unrecorded: for another SITE, or a choice by PYTEST_ADDOPTS.
faults-played: setup $(NOVA)/.ready $(OSLO)/.ready $(KOLLA)/.ready
	HADB_FAULTS=all $(VENV)/bin/pytest $(REPORT) test/scenario -m 'smoke or nightly or faults'

upgrade: setup ## a cluster of each format gets today's formula, and one of the last release its own again. DISTRO=debian12 SALT=3006.24
	$(VENV)/bin/pytest $(REPORT) test/scenario -m upgrade

sites: setup $(NOVA)/.ready ## build and break sites that differ from the lab's own, and write their table in test/results. SITES='lan or bond' for some
	$(VENV)/bin/pytest $(REPORT) test/scenario -m sites $(if $(SITES),-k '$(SITES)'); \
	    code=$$?; $(IMPORTS) $(PY) -m scenario.sites && exit $$code

chaos: setup ## random faults, also two at once, while a client writes. SEED=n COUNT=n FROM=n SITE=everything; two minutes a step
	$(IMPORTS) DISTRO=$(DISTRO) SALT=$(SALT) $(PY) -m scenario.chaos $(if $(SEED),--seed $(SEED)) $(if $(COUNT),--count $(COUNT)) $(if $(FROM),--from $(FROM)) $(if $(DRY_RUN),--dry-run)

controls: setup ## break one setting after the other: does the suite go red for it? hours; CONTROLS=a,b for some
	$(IMPORTS) DISTRO=$(DISTRO) SALT=$(SALT) $(PY) -m scenario.controls $(if $(CONTROLS),--only $(CONTROLS))

reliability: venv ## keep the results of the last controls and chaos in test/results, and update the manual's figures
	$(IMPORTS) $(PY) -m scenario.figures
	$(FIGURES)

BENCH = $(if $(findstring native,$(CASES)),bench.native $(AGAINST),$(if $(AGAINST),bench.against $(AGAINST),bench))

bench: setup $(if $(filter bench,$(BENCH))$(findstring cloud,$(CASES)),$(NOVA)/.ready) ## hadb beside Galera behind HAProxy, in a lab of its own; three hours. CASES=all or a,b of formula, told, backup, peer, calm; ROUNDS=n MINUTES=m RESUME=1. AGAINST=commit: beside that release instead; 90 minutes. CASES=native: in containers, at this machine's speed
	$(IMPORTS) DISTRO=$(DISTRO) SALT=$(SALT) $(PY) -m $(BENCH) $(if $(ROUNDS),--rounds $(ROUNDS)) $(if $(CASES),--cases $(CASES)) $(if $(MINUTES),--minutes $(MINUTES)) $(if $(RESUME),--resume)

pairs: venv ## what many pairs cost one master, into test/results; no lab. PAIRS=n
	$(IMPORTS) $(PY) -m bench.pairs $(PAIRS)

replay: venv host ## how fast a restore replays binlogs, beside a plain replica, into test/results; no lab. COMMITS=n
	$(IMPORTS) $(PY) -m bench.replay $(COMMITS)

backups: venv host ## what backups, restores and many small binlogs cost beside the bare tools, into test/results; no lab. ROUNDS=n
	$(IMPORTS) $(PY) -m bench.backup_costs $(ROUNDS)

promotion: setup ## the pause of a promotion beside a switchover's, and what a standby costs its source; in containers. ROUNDS=n
	$(IMPORTS) $(PY) -m bench.second_site $(ROUNDS)

exchange: venv host ## how long a restore of one database keeps its clients out, beside 1.3.0, into test/results; no lab. MEGABYTES=n
	$(IMPORTS) $(PY) -m bench.some_databases $(MEGABYTES)

commands: setup ## the README's commands on a small and a tenfold site, in containers, into test/results. RUNNING=1: status and orch in the lab that is up; AGAINST=commit: that formula
	$(IMPORTS) $(PY) -m bench.commands $(AGAINST) $(if $(RUNNING),--running)

relay: venv host ## how soon the peer knows of a thousand new connections a second; no lab
	$(IMPORTS) $(PY) -m bench.relay

performance: venv ## keep the results of the last bench in test/results, and update the manual's figures
	$(IMPORTS) $(PY) -m bench --document
	$(FIGURES)

mutants: venv ## change the core in small ways: does a test notice? hours; restartable; MODULES='plan duty' for some
	$(VENV)/bin/pip install --quiet --disable-pip-version-check -r test/requirements-mutants.txt
	$(PY) tools/mutants.py $(MODULES)

docs: venv ## write the generated pages, then build the manual as a site with search in build/site
	$(PY) tools/reference.py
	$(PY) tools/pillar_doc.py > docs/pillar.md
	$(PY) tools/pillar_schema.py > docs/pillar.schema.json
	$(PY) tools/settings_types.py
	$(PY) tools/version.py
	$(FIGURES)
	$(VENV)/bin/mkdocs build --strict

down: ## take the lab down
	$(LAB) down

setup: machine venv host ## install what the lab needs from apt and PyPI

machine:
	@PYTHONPATH=test/lab $(PYTHON) -B -m hadblab.machine

host:
	test/setup-host

venv: $(VENV)/.ready

# The pins are complete, so pip resolves nothing and leaves out what they leave out.
$(VENV)/.ready: test/requirements.txt
	test/setup-venv $(PYTHON) $(VENV) --no-deps -r $<

$(OLD)/.ready: test/requirements-3006.txt
	test/setup-venv $(OLD_PYTHON) $(OLD) --no-deps -r $<

$(NOVA)/.ready: test/requirements-nova.txt
	test/setup-host gcc python3-dev
	test/setup-venv $(PYTHON) $(NOVA) -r $<

$(OSLO)/.ready: test/requirements-2023.1.txt
	test/setup-venv $(PYTHON) $(OSLO) -r $<

$(KOLLA)/.ready: test/requirements-kolla.txt
	test/setup-venv $(PYTHON) $(KOLLA) -r $<

# Without timelib: it needs a compiler, and Salt uses it only to parse dates such as "tomorrow".
PIN = uv pip compile --quiet --universal --python-version 3.10 --no-emit-package timelib --no-annotate --custom-compile-command 'make pins'

pins: ## pin the packages of test/requirements*.in for every Python; needs uv. UPGRADE=--upgrade for newer versions
	$(PIN) $(UPGRADE) test/requirements.in --output-file test/requirements.txt
	$(PIN) $(UPGRADE) test/requirements-3006.in --output-file test/requirements-3006.txt

clean: ## remove what was built here (not the images)
	rm -rf build
