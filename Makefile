# Every target is one line in `make help`. Python tools live in a venv outside the checkout.
CACHE ?= $(HOME)/.cache/hadb
VENV  := $(CACHE)/venv
OLD   := $(CACHE)/venv-3006
NOVA  := $(CACHE)/venv-nova
PY    := $(VENV)/bin/python
LAB   := test/lab/lab
DISTRO ?= debian13
SALT ?= 3008.3
HARNESS = test/unit/harness test/unit/lab test/unit/scenario test/unit/bench
# Of the tests with a Salt master `make test` runs OLDER with the older Salt, leaves LATER out, and runs the rest with the newer Salt.
# `make faults` runs all with both.
OLDER = every_step or a_clone or a_proof_that_fails
LATER = gitfs or another_environment or corosync_key or minion_that_is_down or two_runs or newer_formula or for_one_run or $(ALSO_IN_THE_LAB)
ALSO_IN_THE_LAB = a_step_that_fails or a_preflight_finding
# What `make faults` plays in one lab, in this order.
PLAYED = discover security build faults why devices functions predictions nova backup reactor monitoring package growth kitchen clusters
COVERAGE = --cov --cov-report=term:skip-covered --cov-fail-under=95

# The tests start Python again and again.
unexport PYTHONDONTWRITEBYTECODE

.DEFAULT_GOAL := help
.PHONY: help setup demo test check lint unit unit-new unit-old harness orchestration orchestration-new orchestration-old tool scenario host
.PHONY: before-the-lab beside-the-lab beside-timed with-deadlines untimed timed expected faults faults-played tool-everywhere upgrade upgrade-older sites chaos controls reliability bench pairs performance mutants docs down clean images

help: ## this list
	@awk -F':.*## ' '/^[a-z-]+:.*## / {printf "  make %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: host ## two blank nodes become a fenced database, watched live; leaves the lab running
	test/demo --distro $(DISTRO) --salt $(SALT)

# Each step goes on whatever became of the others; test/summary.py says how each ended, and ends red if one did. Salt's own tests miss
# answers beside a lab, so they come first, while its images are built. Tests without deadlines take the processor time that
# others leave: the lab, until it comes to the faults with tight budgets, which wait for them to end; and the timed tests.
test: host ## what CI runs, from lint to the first faults in the lab
	rm -rf build/steps build/*.xml
	@$(MAKE) --output-sync=target --jobs=2 step-images before-the-lab
	@$(MAKE) --jobs=2 UNTIMED_ONLY=1 step-scenario beside-the-lab
	@$(MAKE) --jobs=2 with-deadlines beside-timed
	@$(PY) test/summary.py

step-%:
	@test/step $* $(MAKE) -o setup $*

before-the-lab:
	$(MAKE) --jobs=2 $(VENV)/.ready $(OLD)/.ready
	@$(MAKE) --jobs=2 'OF_OLD=$(OLDER)' 'OF_NEW=not ($(OLDER) or $(LATER))' step-orchestration-new step-lint step-orchestration-old

# Coverage takes as much of the processor as the tests themselves: `make unit` has it.
beside-the-lab:
	@test/beside $(MAKE) --jobs=1 COVERAGE= step-tool step-unit-new

with-deadlines:
	@$(MAKE) --jobs=1 step-timed step-harness

beside-timed:
	@test/beside $(MAKE) --output-sync=target step-unit-old

images: host
	$(LAB) images --distro $(DISTRO) --salt $(SALT)

check: lint unit ## lint, unit, render and loader tests with both Salts; no lab, two minutes

lint: $(VENV)/.ready ## ruff, ShellCheck, yamllint, types and the house rules
	test/setup-host shellcheck
	xargs shellcheck --shell=sh --severity=error <test/older/shell.txt
	test/newer shell | xargs shellcheck --external-sources
	test/newer lines | xargs $(VENV)/bin/ruff check --select E501
	$(VENV)/bin/ruff check _beacons _modules _output _states _runners _utils test tools
	test/newer layout | xargs $(VENV)/bin/ruff format --check
	@# One folder at a time: a module and a state of the same name are two files to Salt and one to the type checker.
	for place in _beacons _modules _output _states _runners '_utils|tools|test'; do \
	    test/newer types | grep -E "^($$place)/" | xargs -r $(VENV)/bin/mypy || exit 1; done
	$(VENV)/bin/yamllint -c .yamllint pillar.example hadb/parameters FORMULA kitchen.yml
	$(VENV)/bin/vermin --quiet --no-tips --violations --target=3.10- _beacons _modules _output _states _runners _utils

# The pure core runs once; what touches Salt (loader, rendering, every test of a module or state) runs with both.
unit: unit-new unit-old ## unit, render and loader tests, with coverage

unit-new: $(VENV)/.ready
	mkdir -p build
	$(VENV)/bin/pytest -q -n 2 --dist loadfile test/unit test/render $(HARNESS:%=--ignore=%) --junit-xml=build/unit.xml $(COVERAGE)

unit-old: $(OLD)/.ready
	mkdir -p build
	$(OLD)/bin/pytest -q -n 2 --dist loadfile test/render $(shell grep -rl $(HARNESS:test/unit/%=--exclude-dir=%) 'from support import' test/unit) --junit-xml=build/unit-3006.xml

harness: $(VENV)/.ready ## tests of the tests: the lab, the scenarios, the bench and what runs them
	mkdir -p build
	$(VENV)/bin/pytest -q -n 2 --dist loadfile $(HARNESS) --junit-xml=build/harness.xml

expected: $(VENV)/.ready ## renew the expected texts in the tests after a change of words; then read the diff
	PATH=$(VENV)/bin:$$PATH pytest -q -n 0 -W ignore --tb=line --inline-snapshot=create,fix test/unit test/render $(if $(ONLY),-k '$(ONLY)') || true
	git diff --stat test

orchestration: orchestration-new orchestration-old ## hadb.orch on a real master and two minions without effects, with both Salts

orchestration-new: $(VENV)/.ready
	mkdir -p build
	$(VENV)/bin/pytest -q test/orchestration $(if $(OF_NEW),-k '$(OF_NEW)') --junit-xml=build/orchestration.xml

orchestration-old: $(OLD)/.ready
	mkdir -p build
	$(OLD)/bin/pytest -q test/orchestration $(if $(OF_OLD),-k '$(OF_OLD)') --junit-xml=build/orchestration-3006.xml

tool: setup ## real crm, cibadmin, corosync, mariadb and ipmi_sim in chroots, no daemons of the host
	$(MAKE) --keep-going --jobs=1 -o setup untimed $(if $(UNTIMED_ONLY),,timed)

# Each stands alone, and goes to the worker that is free.
untimed: setup
	mkdir -p build
	$(VENV)/bin/pytest -q -n 4 --dist load --maxschedchunk 1 test/tool -m 'not timed' --junit-xml=build/tool.xml

# They mostly wait, so four run at a time. Those of one file build on each other, and stay with one worker.
timed: setup
	mkdir -p build
	$(VENV)/bin/pytest -q -n 4 --dist loadfile test/tool -m timed --junit-xml=build/timed.xml

scenario: setup ## the whole way in the lab, from blank nodes through every fault
	mkdir -p build
	$(VENV)/bin/pytest -q test/scenario --junit-xml=build/scenario.xml

faults: setup ## all that the lab can show: every fault, function and state, security, growth, upgrades; hours
	$(MAKE) --keep-going -o setup faults-played upgrade upgrade-older orchestration tool-everywhere

faults-played: $(NOVA)/.ready
	mkdir -p build
	HADB_FAULTS=all $(VENV)/bin/pytest -q $(PLAYED:%=test/scenario/test_%.py) --junit-xml=build/faults.xml

tool-everywhere: $(NOVA)/.ready
	HADB_FAULTS=all $(MAKE) -o setup tool

upgrade-older:
	$(MAKE) -o setup upgrade DISTRO=debian12 SALT=3006.24

upgrade: setup ## clusters that earlier releases built get today's formula, and their own again. DISTRO=debian12 SALT=3006.24
	mkdir -p build
	$(VENV)/bin/pytest -q test/scenario/test_upgrade.py --junit-xml=build/upgrade.xml

sites: setup ## build and break sites that differ from the lab's own, and write their table in docs/performance.md. SITES='lan or bond' for some
	$(VENV)/bin/pytest -q test/scenario/test_sites.py $(if $(SITES),-k '$(SITES)') --junit-xml=build/sites.xml; \
	    code=$$?; PYTHONPATH=_utils:test/lab:test $(PY) -m scenario.sites && exit $$code

chaos: setup ## random faults, also two at once, while a client writes. SEED=n COUNT=n FROM=n; a minute a fault
	PYTHONPATH=_utils:test/lab:test DISTRO=$(DISTRO) SALT=$(SALT) $(PY) -m scenario.chaos $(if $(SEED),--seed $(SEED)) $(if $(COUNT),--count $(COUNT)) $(if $(FROM),--from $(FROM)) $(if $(DRY_RUN),--dry-run)

controls: setup ## break one setting after the other: does the suite go red for it? an hour; CONTROLS=a,b for some
	PYTHONPATH=_utils:test/lab:test DISTRO=$(DISTRO) SALT=$(SALT) $(PY) -m scenario.controls $(if $(CONTROLS),--only $(CONTROLS))

reliability: $(VENV)/.ready ## put the figures of the last faults, controls and chaos into docs/reliability.md
	PYTHONPATH=_utils:test/lab:test $(PY) -m scenario.figures

bench: setup ## hadb beside Galera behind HAProxy, in a lab of its own; over an hour. CASES=all or a,b for the baseline and more; ROUNDS=n MINUTES=m
	PYTHONPATH=_utils:test/lab:test DISTRO=$(DISTRO) SALT=$(SALT) $(PY) -m bench $(if $(ROUNDS),--rounds $(ROUNDS)) $(if $(CASES),--cases $(CASES)) $(if $(MINUTES),--minutes $(MINUTES))

pairs: $(VENV)/.ready ## what many pairs cost one master, into docs/performance.md; no lab. PAIRS=n
	PYTHONPATH=_utils:test/lab:test $(PY) -m bench.pairs $(PAIRS)

performance: $(VENV)/.ready ## put the figures and the plot of the last bench into docs/performance.md
	PYTHONPATH=_utils:test/lab:test $(PY) -m bench --document

mutants: $(VENV)/.ready ## change the core in small ways: does a test notice? hours; restartable; MODULES='plan duty' for some
	$(VENV)/bin/pip install --quiet --disable-pip-version-check -r test/requirements-mutants.txt
	$(PY) tools/mutants.py $(MODULES)

docs: $(VENV)/.ready ## make docs/reference from the docstrings, docs/pillar.md and docs/pillar.schema.json from the pillar contract
	$(PY) tools/reference.py
	$(PY) tools/pillar_doc.py > docs/pillar.md
	$(PY) tools/pillar_schema.py > docs/pillar.schema.json

down: ## take the lab down
	$(LAB) down

setup: $(VENV)/.ready host ## install what the lab needs from apt and PyPI

host:
	test/setup-host

$(VENV)/.ready: test/requirements.txt test/requirements-common.txt test/constraints.txt
	test/setup-venv $(VENV) test/requirements.txt

$(OLD)/.ready: test/requirements-3006.txt test/requirements-common.txt test/constraints.txt
	test/setup-venv $(OLD) test/requirements-3006.txt

$(NOVA)/.ready: test/requirements-nova.txt
	test/setup-venv $(NOVA) test/requirements-nova.txt

clean: ## remove what was built here (not the images)
	rm -rf build
