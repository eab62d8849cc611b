# The tests, in slices. integration/DESIGN.md says what belongs where.

# The slices of `make test` and of `make test-full`. Each is a target; SLICES picks some.
TEST_SLICES := prepare lint generate-check compat test-arch test-go test-python integration
FULL_SLICES := prepare cross test-pythons test-slow-python test-slow test-properties test-norace test-tags failovers formations containers installs guides models sandbox corners faults releases
SLICES ?=

# What property tests and the order of tests start from. `make chaos` takes new seeds.
TEST_SEED ?= 1
# How many faults `make chaos` brings about, and from which seed; 0: a new one, which it prints.
FAULTS ?= 1000
SEED ?= 0
# How many faults `make chaos-memory` brings about, from SEED.
MEMORY_FAULTS ?= 300
# The part of a benchmark's name that follows BenchmarkMemory or BenchmarkInterpreter, for their targets; empty: all.
ONLY ?=

# Runs the tests that integration/slices.txt gives the target. The linter has run vet.
# By default each program with the race detector sleeps for a second at its end.
GO_TEST = RAPID_SEED=$(TEST_SEED) GORACE=atexit_sleep_ms=0 go run ./integration/internal/testrun go $@ -vet=off -timeout 30m
# The rules about the code's shape share no memory, and take minutes with the race detector.
UNIT_PACKAGES = $$(go list ./... | grep -v /integration/arch$$)
PROPERTY_PACKAGES = $$(go list -test -f '{{range .Imports}}{{if eq . "pgregory.net/rapid"}}{{$$.ForTest}}{{end}}{{end}}' ./... | sort -u)
SLOW_PACKAGES := ./cluster ./cluster/fsm ./cluster/link ./cmd/host/cli ./examples/goworker ./examples/kv ./host ./host/boltfile ./host/client ./host/config \
  ./host/embed ./host/internal/datadir ./host/internal/mux ./host/results ./host/rpc ./host/telemetry ./plugin ./plugin/lane/... ./plugin/ledger ./plugin/shim \
  ./proto/values
# The packages with tests that need the build tag, but for those of the releases and the models.
BLACK_BOX_PACKAGES = $$(git grep -l --untracked '^//go:build.*integration' -- '*_test.go' | xargs -n1 dirname | sort -u | grep -vx -e integration/releases -e integration/models | sed 's|^|./|')
# Most of these tests wait for other processes, so more run at once than there are cores.
BLACK_BOX = $(GO_TEST) -race -count=1 -tags integration -parallel 4

# pytest ENVIRONMENT,SLICE,MARKS runs Python's tests with those marks. Those of Arrow also run when others have failed.
# pytest's own folder is too long for the sockets below it. Some tests leave folders that their user can't write.
TEST_RESULTS ?=
junit = $(if $(TEST_RESULTS),--junitxml=$(TEST_RESULTS)/$(1).xml)
pytest = cd python; status=0; tmp=$$(mktemp -d /tmp/sp-XXXXXX); trap 'chmod -R u+rwX "$$tmp"; rm -rf "$$tmp"' EXIT; $(1)/bin/python --version; \
  $(1)/bin/python -m pytest --basetemp="$$tmp" -n 3 --dist worksteal -m '$(3)' $(call junit,$(2)) || status=$$?; \
  PYTHONPATH=$(1)/arrow $(1)/bin/python -m pytest --basetemp="$$tmp/arrow" -m arrow $$(grep -l mark.arrow tests/*.py) $(call junit,$(2)+arrow) || status=$$?; \
  exit $$status

.PHONY: check
check: lint test-fast ## What must pass before a commit: lint and fast tests

.PHONY: test
test: need-go ## What CI runs, with its own set-up
	@MAKE='$(MAKE)' .ci/slices $(or $(SLICES),$(TEST_SLICES))

.PHONY: test-full
test-full: need-go ## All other tests; SLICES="…" runs some of those below
	@MAKE='$(MAKE)' .ci/slices $(or $(SLICES),$(FULL_SLICES))

.PHONY: prepare
prepare: ## Get the tools and make the environments that the tests need
	@$(MAKE) -j3 tools $(VENV)/arrow/.ready clients

# With -short, property tests try fewer cases, and plugin leaves out its tests that run adapters.
# The slowest package starts first, so that the others run beside it.
.PHONY: test-fast
test-fast: need-go dev $(VENV)/.tested
	$(GO_TEST) -short ./host/embed ./...

# Go repeats the tests that a change to its own files can affect. Python's are repeated unless only Go
# files have changed. What a change to the SDK does to Go's tests shows in `make test`, which repeats all.
$(VENV)/.tested: $(VENV)/arrow/.ready $(wildcard $(shell git ls-files --cached --others --exclude-standard -- ':!*.go' 2>/dev/null))
	@$(call pytest,$(VENV),test-fast,not arrow and not slow)
	@touch $@

## The slices of `make test`

# Some packages mostly wait for Python, so more run at once than there are cores.
.PHONY: test-go
test-go: need-go need-cc dev ## Go tests, with the race detector; property tests try their first 30 cases
	RAPID_CHECKS=30 $(GO_TEST) -race -p 3 -shuffle=$(TEST_SEED) $(UNIT_PACKAGES)

.PHONY: test-arch
test-arch: need-go ## The rules about the code's shape
	$(GO_TEST) -count=1 ./integration/arch

.PHONY: test-python
test-python: $(VENV)/arrow/.ready ## Python tests
	@$(call pytest,$(VENV),$@,not arrow and not slow)

.PHONY: integration
integration: need-go need-cc dev tools-proto clients ## Black-box tests: real Python workers, the built program
	$(BLACK_BOX) $(BLACK_BOX_PACKAGES)

## The slices of `make test-full`

.PHONY: test-pythons
test-pythons: dev ## Python tests on those of 3.11 to 3.15 that .venv doesn't have, if the machine does
	@own=$$($(VENV)/bin/python -c 'import sys; print("%d.%d" % sys.version_info[:2])'); \
	others=$$(.ci/python list | grep -vx "$$own" || true); \
	[ -n "$$others" ] || { echo "this machine has no other version of Python than $$own"; [ -z "$${CI:-}" ]; exit; }; \
	$(MAKE) -j2 $$(printf '$(abspath .)/.venv-%s/arrow/.ready ' $$others); \
	$(MAKE) --keep-going $$(printf 'test-python-%s ' $$others)

test-python-%: $(abspath .)/.venv-%/arrow/.ready
	@$(call pytest,$(abspath .venv-$*),test-pythons+$*,not arrow)

.PHONY: test-slow-python
test-slow-python: $(VENV)/arrow/.ready ## The Python tests that take long
	@$(call pytest,$(VENV),$@,slow)

.PHONY: test-slow
test-slow: need-go need-cc dev ## The Go tests that take long, with the race detector
	$(GO_TEST) -race -shuffle=$(TEST_SEED) $(SLOW_PACKAGES)

.PHONY: test-properties
test-properties: need-go need-cc dev ## The packages with property tests, which try 100 cases
	$(GO_TEST) -race -shuffle=$(TEST_SEED) $(PROPERTY_PACKAGES)

.PHONY: test-norace
test-norace: need-go ## The Go tests that can't have the race detector
	$(GO_TEST) -count=1 ./cluster ./host/httpapi ./plugin/shim

.PHONY: test-tags
test-tags: need-go dev ## What a program without MCP and OTLP refuses
	$(GO_TEST) -count=1 -tags snakepit_nomcp,snakepit_nootlp ./cmd/host/cli ./host/embed ./host/telemetry

.PHONY: failovers
failovers: need-go need-cc dev system-packages ## Three nodes in network namespaces, under each fault
	$(BLACK_BOX) ./integration/failover

.PHONY: formations
formations: need-go need-cc dev system-packages ## Clusters from one file: 50 cold starts, 30 lost disks, and what may go wrong
	$(BLACK_BOX) ./integration/formation

.PHONY: containers
containers: need-go need-cc $(BIN)/containers/.ready ## The Dockerfile, the compose file and the Helm chart, in namespaces
	@.ci/packages ip:iproute2 curl:curl openssl:openssl pgrep:procps
	$(BLACK_BOX) ./integration/containers

# The Python stands in for that of the base image.
CONDA_CREATE := micromamba create --quiet --yes --override-channels --channel conda-forge --prefix
$(BIN)/containers/.ready:
	@command -v micromamba >/dev/null || { echo "micromamba isn't installed: the tests of containers will be skipped" >&2; exit 0; }; \
	rm -rf $(@D); \
	.ci/step "installing Helm, Kubernetes and Compose" $(CONDA_CREATE) $(@D)/tools \
	  kubernetes-helm=4.2 kubernetes-server=1.34 kubernetes-client=1.34 etcd=3.4 docker-compose=5 bubblewrap; \
	.ci/step "installing the image's Python" $(CONDA_CREATE) $(@D)/python python=3.13 pip; \
	touch $@

.PHONY: corners
corners: need-go need-cc dev clients ## The rarer cases of what the slice integration tests
	$(BLACK_BOX) ./integration ./integration/gengo ./integration/values

.PHONY: faults
faults: need-go need-cc dev system-packages ## Chaos, systemd, more clusters, and long runs with kills
	$(BLACK_BOX) -p 1 ./integration ./integration/chaos ./integration/deploys

.PHONY: installs
installs: need-go need-cc dev tools-proto clients ## The ways to install, and environments
	$(BLACK_BOX) ./integration ./integration/compat ./integration/deploys ./integration/gengo ./integration/install
	$(VENV)/bin/python -m pytest -q -n 3 -p no:cacheprovider integration/installers $(call junit,$@+installers)

.PHONY: guides
guides: need-go need-cc dev clients peers generators ## The manual's pages, the examples, more foreign clients, and the comparison with FastAPI and FastMCP
	$(BLACK_BOX) ./integration

# The tests with real models have an environment of their own, of about 6 GB.
.PHONY: models
models bench-models: export SNAKEPIT_TEST_MODELS_PYTHON := $(BIN)/models/bin/python
models: build $(BIN)/models/.ready ## Real libraries, and models from the hub
	$(GO_TEST) -count=1 -tags integration,models ./integration/models
	tmp=$$(mktemp -d /tmp/sp-XXXXXX); trap 'rm -rf "$$tmp"' EXIT; $(BIN)/models/bin/python -m pytest -q -p no:cacheprovider \
	  --basetemp="$$tmp" --snakepit=$(abspath bin/snakepit) integration/models $(call junit,$@+python)

$(BIN)/models/.ready: integration/models/requirements.txt python/pyproject.toml
	@.ci/step "making the environment for models" .ci/python venv $(@D)
	@.ci/step "installing torch and others" .ci/python install $(@D) --no-compile -e ./python -r $<
	@touch $@

# The libraries that must work in the sandbox have an environment of their own.
.PHONY: sandbox
sandbox: export SNAKEPIT_TEST_PYTHON := $(BIN)/sandbox/bin/python
sandbox: need-go need-cc $(BIN)/sandbox/.ready ## The libraries in the sandbox, and its long runs
	$(BLACK_BOX) -p 1 ./integration ./integration/interpreter

$(BIN)/sandbox/.ready: integration/testdata/sandbox-requirements.txt python/pyproject.toml
	@.ci/step "making the environment for the sandbox" .ci/python venv $(@D)
	@.ci/step "installing pandas and others" .ci/python install $(@D) -e ./python -r $<
	@touch $@

.PHONY: releases
releases: need-go dev tools-proto clients ## Each release's own tests, and the data that it stored
	$(GO_TEST) -count=1 -tags integration -timeout 60m ./integration/releases

## Beyond both

.PHONY: chaos
chaos: need-go setup chaos-memory ## With new seeds: chaos-memory, property tests, 1,000 clusters, 50 restarts in a row, all failovers, FAULTS faults from SEED
	go test -shuffle=on $(PROPERTY_PACKAGES)
	SNAKEPIT_TEST_RESTARTS=50 go test -v -count=1 -tags integration -timeout 15m -run '^TestAHostKilledInARow' ./integration
	SNAKEPIT_TEST_SEEDS=1000 SNAKEPIT_TEST_SEED=$$((RANDOM * 1000)) go test -count=1 -timeout 60m -run '^TestClusterKeepsItsPromisesUnderFaults$$' ./cluster
	SNAKEPIT_TEST_SESSIONS=9999 go test -v -count=1 -tags integration -timeout 30m -skip '^TestMemoryKeeps' ./integration/failover
	go test -v -count=1 -tags integration -timeout 0 ./integration/chaos -seed $(SEED) -faults $(FAULTS) -for 0

.PHONY: chaos-memory
chaos-memory: need-go setup ## MEMORY_FAULTS faults from SEED on the memory of sessions; needs root
	@mkdir -p out
	SNAKEPIT_TEST_ROUNDS=$(MEMORY_FAULTS) SNAKEPIT_TEST_SEED=$(if $(filter 0,$(SEED)),$$((RANDOM + 1)),$(SEED)) \
	  go test -v -count=1 -tags integration -timeout 0 -artifacts -outputdir $(abspath out) -run '^TestMemoryKeeps' ./integration/failover

.PHONY: bench-memory
bench-memory: need-go setup ## Measure the memory of sessions beside its limits; ONLY=Wake picks some; needs a quiet machine
	go test -v -p 1 -tags integration -timeout 30m -run '^$$' -bench '^BenchmarkMemory($(ONLY))' -benchtime 1x ./integration/memorybench ./integration/failover

.PHONY: bench-interpreter
bench-interpreter: export SNAKEPIT_TEST_PYTHON := $(BIN)/sandbox/bin/python
bench-interpreter: need-go $(BIN)/sandbox/.ready ## Measure builtin:interpreter beside its limits; ONLY=Start picks some; needs a quiet machine
	go test -v -tags integration -timeout 60m -run '^$$' -bench '^BenchmarkInterpreter($(ONLY))' -benchtime 1x ./integration/interpreter

.PHONY: bench-times
bench-times: export SNAKEPIT_TEST_TIMES := 1
bench-times: need-go dev system-packages ## Fail when a time that the manual states is exceeded; needs a quiet machine
	go run ./integration/internal/testrun timed -count=1 -tags integration -parallel 1 -timeout 60m

.PHONY: bench-models
bench-models: need-go $(BIN)/models/.ready ## Measure examples/search beside plain Python and mosec; needs a quiet machine
	go test -tags integration,models -run '^$$' -bench Search -benchtime 6x ./integration/models
