# The tests. integration/DESIGN.md says what belongs where.

# From 1 to 12: `make test-full` runs only that part of the slices slow, system and models, the SDK's fast tests on the newest
# Python, and the data of the last release and of at most one other, as CI does.
export TWELFTH ?=
# The slices of `make test-full`. Each is a target with "test-" before its name.
SLICES ?= slow system models pythons releases

# The commit with which `make check` compares the working tree. If it's empty, the check covers the uncommitted changes,
# or else the last commit.
BASE ?=
# Not empty: `make test` runs Go's tests with the race detector, as CI does. `make test-full` always does.
RACE ?=

# What property tests and the order of tests start from. `make chaos` takes new seeds.
TEST_SEED ?= 1
# How many faults `make chaos` brings about, and from which seed; 0: a new one, which it prints.
FAULTS ?= 1000
SEED ?= 0
# How many faults `make chaos-memory` brings about, from SEED.
MEMORY_FAULTS ?= 300
# How many faults each test of `make chaos-jobs` brings about, from SEED. Each fault has 20 jobs around it.
# The clock of PostgreSQL is ten minutes ahead for an even SEED, and behind for an odd one.
JOB_FAULTS ?= 100
# How long `make soak` runs, and how many callers make quick calls in it.
SOAK ?= 1h
CALLERS ?= 16
# The memory of all sessions in `make bench-bucket`.
MIB ?= 2048
# The parts of `make bench`, or "all". Each is a target with "measure-" before its name.
PARTS ?= calls shapes growth mixed
ALL_PARTS := calls doors shapes gaps large growth mixed workers memory remembered interpreter failover durable ids jobs backlog packs models keys
# Not empty: `make bench` installs Ray, or etcd, and measures it beside the part calls, and Ray Serve beside the part keys.
RAY ?=
ETCD ?=
# Not empty: `make bench-check` makes today's calls of single callers a fifth slower, and so must fail.
PLANT ?=
# Divides the benchmarks' sizes and rounds, for a trial that writes nothing into docs/.
SNAKEPIT_TEST_SHRINK ?=

# By default each program with the race detector sleeps for a second at its end.
TESTRUN = RAPID_SEED=$(TEST_SEED) GORACE=atexit_sleep_ms=0 go run ./integration/internal/testrun
# The linter runs vet.
GO_FLAGS := -vet=off -timeout 60m
# SQLite is C that was translated to Go. It keeps its data outside Go's heap, where the detector finds no race.
WITH_RACE := -race -gcflags=modernc.org/sqlite/lib=-race=false -gcflags=modernc.org/libc/...=-race=false
IF_RACE = $(if $(RACE),$(WITH_RACE))
# -short leaves out the tests that call package slow. With it, rapid tries a fifth of these cases and half of these steps.
quick = RAPID_CHECKS=150 RAPID_STEPS=60 $(TESTRUN) go $(1) $(GO_FLAGS) -short
QUICK = $(call quick,$@)
WITH_TESTS := {{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}
# quick_in FLAGS runs the tests of the shell's $packages. Go's cache holds no test programs, and linking them takes an eighth of
# `make test`. So they stay in a folder, where go test links only the stale ones. CI has no use for that.
# One folder can't hold the programs of two packages with the same name, so the later ones have a run of their own.
KEEP_PROGRAMS = $(if $(RACE),,-ldflags='-s -w' -o $(BIN)/tests/$@/)
quick_in = trap 'exit 130' INT; status=0; \
  packages=$$(go list -e -tags integration -f '$(WITH_TESTS)' $$packages); namesakes=$$(awk -F/ 'seen[$$NF]++' <<<"$$packages"); \
  $(QUICK) $(KEEP_PROGRAMS) $(1) $$(awk -F/ '!seen[$$NF]++' <<<"$$packages") || status=$$?; \
  [ -z "$$namesakes" ] || $(call quick,$@+namesakes) $(1) $$namesakes || status=$$?; \
  exit $$status
# Most black-box tests wait for other processes, so more run at once than there are cores.
BLACK_BOX := -tags integration -count=1 -parallel 4
# marked STEP,MARK runs the tests that call slow.MARK. Some of them need the machine alone, so one package runs at a time.
marked = $(TESTRUN) marked $(1) $(2) $(GO_FLAGS) $(BLACK_BOX) -p 1
test-integration test-slow test-system test-models: export SNAKEPIT_TEST_PROGRAM := $(abspath bin/snakepit)

# pytest ENVIRONMENT,RESULTS,ARGUMENTS runs pytest with a temporary folder of its own. The usual one may be too long for the
# sockets below it. Root's tests become other users, and some tests leave folders that their user can't write.
TEST_RESULTS ?=
pytest = (tmp=$$(mktemp -d /tmp/sp-XXXXXX); trap 'chmod -R u+rwX "$$tmp"; rm -rf "$$tmp"' EXIT; \
  chmod 1777 "$$tmp"; TMPDIR=$$tmp $(1)/bin/python -m pytest --basetemp="$$tmp/t" $(if $(TEST_RESULTS),--junitxml=$(TEST_RESULTS)/$(2).xml) $(3))
IN_PARALLEL := -n 3 --dist worksteal
# sdk_tests ENVIRONMENT,RESULTS,MARKS runs the SDK's tests with those marks, and then those of Arrow.
sdk_tests = trap 'exit 130' INT; cd python; $(1)/bin/python --version; status=0; \
  $(call pytest,$(1),$(2),$(IN_PARALLEL) -m '$(3)') || status=$$?; \
  export PYTHONPATH=$(1)/arrow; $(call pytest,$(1),$(2)+arrow,-m arrow $$(grep -l mark.arrow tests/*.py)) || status=$$?; \
  exit $$status

.PHONY: check
check: need-go ## What must pass before a commit: the linters and the fast tests, for the packages and modules that have changed
	@$(MAKE) --silent tools-go $(VENV)/.lint node-clients tools-proto
	@$(MAKE) -j3 --keep-going check-go check-python lint-changed test-arch lint-python lint-proto lint-js

.PHONY: test
test: need-go ## The tests for everybody, with their own set-up; RACE=1 adds the race detector
	@MAKE='$(MAKE)' .ci/steps $@ prepare test-arch test-tools test-go test-python test-integration

.PHONY: test-full
test-full: need-go need-cc ## All other tests; SLICES="slow system models pythons releases" picks some
	@MAKE='$(MAKE)' .ci/steps $@ prepare $(addprefix test-,$(SLICES))

## The parts of `make check`

.PHONY: check-go check-python lint-changed
# -export shows whether the packages that import a changed one still compile. Unlike go build, it links no programs.
check-go:
	@packages=$$($(TESTRUN) changed go $(BASE)); [ -n "$$packages" ] || { echo "no package of Go has changed"; exit; }; \
	go list -export ./... >/dev/null; \
	packages=$$(go list -e -f '$(WITH_TESTS)' $$packages); \
	[ -n "$$packages" ] || { echo "the changed packages have no fast tests of their own: run make test"; exit; }; \
	$(QUICK) $$packages

# pytest's status 5 means that these files have only slow tests.
check-python:
	@files=$$($(TESTRUN) changed python $(BASE)); [ -n "$$files" ] || { echo "no module of the SDK has changed"; exit; }; \
	cd python; $(call pytest,$(VENV),$@,$(IN_PARALLEL) -m 'not arrow and not slow' $${files//python\//}) || [ $$? = 5 ]

lint-changed:
	@packages=$$($(TESTRUN) changed go $(BASE)); [ -z "$$packages" ] || .ci/lint-go $$packages
	@go mod tidy -diff

## The steps of `make test`

.PHONY: prepare
prepare: ## Build the program, and make the Python environment that the tests need
	@$(MAKE) -j2 build $(VENV)/arrow/.ready

TOOLS := integration/bench integration/internal/testrun

# The tests of these two steps share no memory, and would take minutes with the race detector.
.PHONY: test-arch test-tools
test-arch: need-go ## The rules about the code's shape
	@echo "checking the rules about the code's shape"
	@$(QUICK) -count=1 ./integration/arch

test-tools: need-go ## The tests of the benchmark's statistics, and of the program that runs the tests
	@$(QUICK) $(KEEP_PROGRAMS) -count=1 -tags integration $(TOOLS:%=./%)

# Some packages mostly wait for Python, so more run at once than there are cores.
.PHONY: test-go
test-go: need-go $(if $(RACE),need-cc) dev ## The Go tests beside the code
	@echo "compiling and running Go's tests$(if $(RACE), with the race detector)"
	@packages=$$(go list -e ./... | grep -v /integration); \
	$(call quick_in,$(IF_RACE) -count=1 -p 3 -shuffle=$(TEST_SEED))

.PHONY: test-python
test-python: $(VENV)/arrow/.ready ## The tests of the Python SDK
	@$(call sdk_tests,$(VENV),$@,not arrow and not slow)

.PHONY: test-integration
test-integration: $(if $(RACE),need-cc) build dev ## The promises and other black-box tests: the built program, with real workers
	@echo "running the built program with real workers, and the README's promises"
	@packages=$$(go list -e -tags integration ./integration/... | grep -v $(TOOLS:%=-e %$$) -e /arch$$ -e /releases$$ -e /models$$); \
	$(call quick_in,$(BLACK_BOX) $(IF_RACE))

## The slices of `make test-full`

# A slice's parts run one after the other, also after a failure.
in_turn = $(MAKE) -j1 --keep-going

.PHONY: test-slow slow-go slow-lean slow-python slow-installers
test-slow: ## The slow tests that need no set-up of their own
	@$(in_turn) slow-go slow-lean slow-python slow-installers

slow-go: need-cc build dev python-clients apidiff $(BIN)/rclone $(BIN)/minio movable-python
	@$(call marked,test-slow,Test) $(WITH_RACE)

slow-lean: need-go dev
	@$(call marked,test-slow,LeanBuild) -tags snakepit_nomcp,snakepit_nootlp

# Here a twelfth is every twelfth file. All tests of the installers are slow.
in_twelfth = awk -v part='$(TWELFTH)' 'part == "" || NR % 12 == part % 12'
slow-python: dev
	@cd python; $(call pytest,$(VENV),test-slow,$(IN_PARALLEL) -m slow $$(grep -l mark.slow tests/*.py | $(in_twelfth)))

slow-installers: dev python-clients
	@files=$$(ls integration/installers/test_*.py | $(in_twelfth)); \
	[ -z "$$files" ] || $(call pytest,$(VENV),test-slow+installers,-q -p no:cacheprovider $(IN_PARALLEL) $$files)

.PHONY: test-system
test-system: need-cc build $(VENV)/.lint system-packages python-clients tools-proto generators movable-python $(BIN)/containers/.ready $(if $(TWELFTH),,cross) ## The tests with root, a browser or containers; installs system packages
	@$(call marked,$@,System) $(WITH_RACE)

# The tests make their stand-in for the image of Python from this one.
CONDA_CREATE := micromamba create --quiet --yes --override-channels --channel conda-forge --prefix
$(BIN)/containers/.ready:
	@command -v micromamba >/dev/null || { echo "micromamba isn't installed: the tests of containers will be skipped" >&2; exit 0; }; \
	rm -rf $(@D); \
	.ci/step "installing Helm, Kubernetes and Compose" $(CONDA_CREATE) $(@D)/tools \
	  kubernetes-helm=4.2 kubernetes-server=1.34 kubernetes-client=1.34 etcd=3.4 docker-compose=5; \
	.ci/step "installing the image's Python" $(CONDA_CREATE) $(@D)/python python=3.13 pip; \
	touch $@

# The tests of backups to a bucket run `rclone serve s3`.
$(BIN)/rclone:
	@command -v micromamba >/dev/null || { echo "micromamba isn't installed: the tests of buckets are skipped unless rclone is" >&2; exit 0; }; \
	rm -rf $(BIN)/s3; \
	.ci/step "installing rclone" $(CONDA_CREATE) $(BIN)/s3 rclone; \
	ln -sf s3/bin/rclone $@

# Some of them need MinIO's regions, roles and host names.
$(BIN)/minio:
	@command -v micromamba >/dev/null || { echo "micromamba isn't installed: the tests with MinIO are skipped unless minio is" >&2; exit 0; }; \
	rm -rf $(BIN)/minio-server; \
	.ci/step "installing MinIO" $(CONDA_CREATE) $(BIN)/minio-server minio-server; \
	ln -sf minio-server/bin/minio $@

# The tests that need torch share one twelfth, since the installation takes longer than they do.
TWELFTH_OF_TORCH := 6
.PHONY: test-models with-libraries with-models-go with-models-python with-torch
test-models: ## Real libraries, and models from the hub; installs about 6 GB
	@$(in_turn) with-libraries $(if $(filter-out $(TWELFTH_OF_TORCH),$(TWELFTH)),,with-models-go with-models-python with-torch)

with-libraries: export SNAKEPIT_TEST_PYTHON := $(BIN)/sandbox/bin/python
with-libraries: need-cc build peers $(BIN)/sandbox/.ready
	@$(call marked,test-models,Libraries) $(WITH_RACE)

with-models-go with-models-python measure-models: export SNAKEPIT_TEST_MODELS_PYTHON := $(BIN)/models/bin/python
with-models-go: build $(BIN)/models/.ready
	@$(TESTRUN) go test-models $(GO_FLAGS) -count=1 -tags integration,models ./integration/models

with-models-python: build $(BIN)/models/.ready
	@$(call pytest,$(BIN)/models,test-models,-q -p no:cacheprovider --snakepit=$(abspath bin/snakepit) integration/models)

# These tests of the SDK are skipped in .venv.
with-torch: $(BIN)/models/.ready
	@cd python; $(call pytest,$(BIN)/models,test-models+torch,-p no:cacheprovider -k 'torch or tensor' $$(grep -l 'importorskip("torch")' tests/*.py))

$(BIN)/sandbox/.ready: integration/testdata/sandbox-requirements.txt python/pyproject.toml
	@.ci/step "making the environment for the sandbox" .ci/python venv $(@D)
	@.ci/step "installing pandas and others" .ci/python install $(@D) -e ./python -r $<
	@touch $@

$(BIN)/models/.ready: integration/models/requirements.txt python/pyproject.toml
	@.ci/step "making the environment for models" .ci/python venv $(@D)
	@.ci/step "installing torch and others" .ci/python install $(@D) --no-compile -e ./python -r $<
	@touch $@

# Of these, only the newest runs the slow tests too. A twelfth has only the newest, and only its fast tests.
.PHONY: test-pythons
test-pythons: dev ## Python tests on those of 3.11 to 3.15 that .venv doesn't have, if the machine does
	@own=$$($(VENV)/bin/python -c 'import sys; print("%d.%d" % sys.version_info[:2])'); \
	others=$$(.ci/python list | grep -vx "$$own" $(if $(TWELFTH),| tail -1) || true); \
	[ -n "$$others" ] || { echo "this machine has no other version of Python than $$own"; [ -z "$${CI:-}" ]; exit; }; \
	$(MAKE) -j2 $$(printf '$(abspath .)/.venv-%s/arrow/.ready ' $$others); \
	$(MAKE) --keep-going NEWEST=$(if $(TWELFTH),none,$$(tail -1 <<<"$$others")) $$(printf 'test-python-%s ' $$(sort -r <<<"$$others"))

NEWEST ?= $*
test-python-%: $(abspath .)/.venv-%/arrow/.ready
	@$(call sdk_tests,$(abspath .venv-$*),test-pythons+$*,not arrow$(if $(filter $(NEWEST),$*),, and not slow))

# A twelfth has the tests that compat/DESIGN.md names. It opens the data of the last release, and of the release with its own number.
releases_of_twelfth = $(shell grep '^[0-9a-f]' integration/internal/release/releases.txt | sed -n '$(TWELFTH)p;$$p' | cut -c1-7 | paste -sd'|')
of_twelfth = -run '^TestStoredDataOpensWhole$$/^($(releases_of_twelfth))$$|^TestHostAndSDKAreUpgradedSeparately$$'

.PHONY: test-releases
test-releases: need-go dev $(BIN)/rclone movable-python ## Open the data that each release stored
	@$(TESTRUN) go $@ $(GO_FLAGS) -count=1 -tags integration $(if $(TWELFTH),$(of_twelfth)) ./integration/releases

## Beyond both

.PHONY: chaos
chaos: need-go build dev chaos-memory chaos-jobs ## With new seeds: chaos-memory, chaos-jobs, property tests, 1,000 clusters, 50 restarts in a row, 20 deploys, 1,000 faulty cells, 50 formations, all failovers, FAULTS faults from SEED
	packages=$$(go list -test -f '{{range .Imports}}{{if eq . "pgregory.net/rapid"}}{{$$.ForTest}}{{end}}{{end}}' ./... | sort -u); \
	go test -shuffle=on $$packages
	SNAKEPIT_TEST_RESTARTS=50 go test -v -count=1 -tags integration -timeout 15m -run '^TestAHostKilledInARow' ./integration
	SNAKEPIT_TEST_SEEDS=1000 SNAKEPIT_TEST_SEED=$$((RANDOM * 1000)) go test -count=1 -timeout 60m -run '^TestClusterKeepsItsPromisesUnderFaults$$' ./cluster
	SNAKEPIT_TEST_ROUNDS=20 go test -v -count=1 -tags integration -timeout 30m -run '^TestDeploysUnderLoad$$' ./integration/deploys
	SNAKEPIT_TEST_ROUNDS=1000 go test -v -count=1 -tags integration -timeout 60m -run '^Test(FaultyCells|InterpretersLeaveNothing)' ./integration/interpreter
	SNAKEPIT_TEST_ROUNDS=50 go test -v -count=1 -tags integration -timeout 60m ./integration/formation
	SNAKEPIT_TEST_ROUNDS=27 SNAKEPIT_TEST_SESSIONS=9999 go test -v -count=1 -tags integration -timeout 30m -skip '^Test(MemoryKeeps|JobsOn)' ./integration/failover
	go test -v -count=1 -tags integration -timeout 0 ./integration/chaos -seed $(SEED) -faults $(FAULTS) -for 0

.PHONY: chaos-memory
chaos-memory: need-go setup ## MEMORY_FAULTS faults from SEED on the memory of sessions; needs root
	@mkdir -p out
	SNAKEPIT_TEST_ROUNDS=$(MEMORY_FAULTS) SNAKEPIT_TEST_SEED=$(if $(filter 0,$(SEED)),$$((RANDOM + 1)),$(SEED)) \
	  go test -v -count=1 -tags integration -timeout 0 -artifacts -outputdir $(abspath out) -run '^TestMemoryKeeps' ./integration/failover

.PHONY: chaos-jobs
chaos-jobs: need-go setup ## JOB_FAULTS faults from SEED on stored jobs: on SQLite, and as root on PostgreSQL
	@mkdir -p out
	SNAKEPIT_TEST_ROUNDS=$(JOB_FAULTS) SNAKEPIT_TEST_SEED=$(if $(filter 0,$(SEED)),$$((RANDOM + 1)),$(SEED)) \
	  go test -v -count=1 -tags integration -timeout 0 -artifacts -outputdir $(abspath out) -run '^TestJobsOn' ./integration/failover

.PHONY: soak
soak: export SNAKEPIT_TEST_PROGRAM := $(abspath bin/snakepit)
soak: need-go build dev ## Three nodes under CALLERS callers for the time SOAK: no call is lost, and memory, descriptors and disk level off
	SNAKEPIT_TEST_SOAK=$(SOAK) SNAKEPIT_TEST_CALLERS=$(CALLERS) go test -v -count=1 -tags integration -timeout 0 -run '^TestSoakLosesNoCall' ./integration

.PHONY: bench-bucket
bench-bucket: need-go dev $(BIN)/rclone ## Back up MIB of sessions to a bucket, delete all disks and restore; needs 4 times that on disk
	SNAKEPIT_TEST_MIB=$(MIB) go test -v -count=1 -tags integration -timeout 60m -run '^TestEverySessionAnswersFromTheBucket$$' ./integration/deploys

# With ETCD, the part durable is measured in the run of calls, so that the chart has both.
named_parts = $(if $(filter all,$(PARTS)),$(ALL_PARTS),$(PARTS))
bench_parts = $(filter-out $(if $(and $(ETCD),$(filter calls,$(named_parts))),durable),$(named_parts))
# each_part PARTS,FLAGS measures the parts one after the other, also after a failure, and runs figures with those flags
# on the output of each that has succeeded.
each_part = [ "$$(uname)" = Linux ] || { echo "Left out: all parts, since the benchmarks need Linux."; exit 0; }; \
  mkdir -p out/bench; status=0; for part in $(1); do \
    $(in_turn) measure-$$part | tee out/bench/$$part.txt | sed '/^BenchmarkCalls[[:space:]]/d' && \
    go run ./integration/internal/figures $(2) $(if $(ETCD),$${part/calls/calls durable},$$part) <out/bench/$$part.txt || status=1; \
  done; exit $$status

.PHONY: bench bench-check bench-release bench-growth
bench: need-go ## Measure PARTS (or all), and write their tables in docs/performance.md; RAY=1 and ETCD=1 add those peers
	@$(call each_part,$(bench_parts),$(if $(SNAKEPIT_TEST_SHRINK),,-write docs/performance.md))

bench-check: setup dev ## Fail when calls are slower than in the last release, which runs in turns with the working tree
	go run ./integration/bench --python $(VENV)/bin/python --check $(if $(PLANT),--plant)

bench-release: setup dev ## Compare the rate of stored jobs, and a start with 100,000 sessions, with the last release
	$(call measure,BesideRelease,1,hostbench)

bench-growth: PARTS = growth mixed memory backlog
bench-growth: need-go ## Fail when a cost grows with the callers, the sessions or the waiting jobs; PARTS picks some
	@$(call each_part,$(named_parts),-growth)

# measure BENCHMARKS,ROUNDS,FOLDER runs benchmarks of a folder of integration/. Only with -v does a skip say why.
measure = go test -v -tags integration,models -timeout 0 -run '^$$' -bench '^Benchmark$(1)' -benchtime $(2)x ./integration/$(3)
# installs TARGETS,WHAT makes what a peer needs. If that fails, it says that the peer is left out, and fails.
installs = { $(in_turn) $(1) || { echo "Left out: $(2), which couldn't be installed."; false; }; }

.PHONY: $(addprefix measure-,$(ALL_PARTS))
# The manual's chart has both peers, so only a run with them replaces it.
measure-calls: build $(BENCH_VENV)/.ready
	@peers=; \
	$(if $(RAY),$(call installs,$(BENCH_VENV)/.ray,Ray) && peers=--ray;) \
	$(if $(ETCD),$(call installs,$(BIN)/etcd/bin/etcd,etcd) && peers+=" --etcd $(BIN)/etcd/bin/etcd";) \
	mkdir -p out; go run ./integration/bench --python $(BENCH_VENV)/bin/python --metrics --out out/bench.json $$peers
	$(BENCH_VENV)/bin/python integration/bench/chart.py out/bench.json out/bench.png
	$(if $(SNAKEPIT_TEST_SHRINK),,$(if $(and $(RAY),$(ETCD)),cp out/bench.png docs/images/performance.png))

measure-doors: build $(BENCH_VENV)/.ready
	go run ./integration/bench --python $(BENCH_VENV)/bin/python --metrics --only ratio/door --rounds 7 --each 70ms

measure-shapes: build $(BENCH_VENV)/.ready
	go run ./integration/bench --python $(BENCH_VENV)/bin/python --metrics --only ratio/shapes --rounds 5 --each 200ms

measure-gaps: build $(BENCH_VENV)/.ready
	go run ./integration/bench --python $(BENCH_VENV)/bin/python --metrics --only ratio/gaps --rounds 5 --each 100ms

# A call takes seconds, so each turn is one call.
measure-large: build $(BENCH_VENV)/.ready
	go run ./integration/bench --python $(BENCH_VENV)/bin/python --metrics --only ratio/large/ --rounds 3 --each 20ms

measure-growth: setup
	go run ./integration/bench --python $(VENV)/bin/python --metrics --only ratio/growth

measure-mixed: setup
	go run ./integration/bench --python $(VENV)/bin/python --mixed

measure-workers: build dev
	$(call measure,Workers,1,hostbench)

measure-memory: build dev
	$(call measure,Memory,1,hostbench)

$(BIN)/rayserve/.ready:
	@.ci/step "making the environment for Ray Serve" .ci/python venv $(@D)
	@.ci/step "installing Ray Serve" .ci/python install $(@D) 'ray[serve]' numpy
	@touch $@

measure-keys: build dev
	@$(if $(RAY),$(call installs,$(BIN)/rayserve/.ready,Ray Serve) && export SNAKEPIT_TEST_RAY_PYTHON=$(BIN)/rayserve/bin/python;) \
	$(call measure,Keys,1,hostbench)

measure-remembered: build
	@$(call installs,$(BIN)/models/.ready,torch) || exit 0; \
	SNAKEPIT_TEST_PYTHON=$(BIN)/models/bin/python $(call measure,Remembered,1,hostbench)

measure-interpreter: export SNAKEPIT_TEST_PYTHON := $(BIN)/sandbox/bin/python
measure-interpreter:
	@$(call installs,$(BIN)/sandbox/.ready,the interpreter's environment) || exit 0; \
	$(call measure,Interpreter,1,interpreter)

measure-failover: dev
	$(call measure,FailoverTimes,5,failover)
	$(call measure,LostMachine,1,failover)

$(BIN)/etcd/bin/etcd:
	@.ci/step "installing etcd" $(CONDA_CREATE) $(BIN)/etcd etcd=3.4

measure-durable: setup
	@$(call installs,$(BIN)/etcd/bin/etcd,etcd) || exit 0; \
	go run ./integration/bench --python $(VENV)/bin/python --metrics --etcd $(BIN)/etcd/bin/etcd --only ratio/durable

measure-ids: dev
	$(call measure,MillionIDs,1,failover)

$(BIN)/redis/bin/redis-server:
	@.ci/step "installing Redis" $(CONDA_CREATE) $(BIN)/redis redis-server=8

$(BIN)/celery/.ready: integration/jobbench/testdata/requirements.txt
	@.ci/step "making the environment for Celery" .ci/python venv $(@D)
	@.ci/step "installing Celery" .ci/python install $(@D) -r $<
	@touch $@

measure-jobs: dev
	@$(call installs,$(BIN)/redis/bin/redis-server $(BIN)/celery/.ready,Celery with Redis) || exit 0; \
	$(call measure,Jobs,1,jobbench)

measure-backlog: dev
	$(call measure,Backlog,1,jobbench)

measure-packs:
	@$(call installs,movable-python,a Python for packs) || exit 0; \
	$(call measure,Pack,1,packs)

measure-models:
	@$(call installs,$(BIN)/models/.ready,torch) || exit 0; \
	PYTHONPATH=examples/search $(BIN)/models/bin/python -c 'import search; search.load()' || { echo "Left out: the model, which couldn't be loaded."; exit 0; }; \
	$(call measure,Search,6,models)
