SHELL := bash
.SHELLFLAGS := -eu -o pipefail -c
.DELETE_ON_ERROR:
.SECONDARY:
.DEFAULT_GOAL := help
MAKEFLAGS += --warn-undefined-variables --no-builtin-rules --no-print-directory

ifneq ($(words $(CURDIR)),1)
$(error make can't work in a folder whose path has a space. Move "$(CURDIR)" to a path without one)
endif

BIN := $(abspath .bin)
VENV := $(abspath .venv)
# The benchmark has an environment of its own, with FastAPI and what draws its chart.
BENCH_VENV := .venv-bench
export PATH := $(BIN):$(PATH)
# Without paths in what is compiled, the program, the tests and other clones share Go's cache.
export GOFLAGS := $(filter-out -trimpath,$(shell go env GOFLAGS 2>/dev/null)) -trimpath
# Many container images set this. Each of the tests' many workers would then compile the SDK anew.
unexport PYTHONDONTWRITEBYTECODE

GOLANGCI_LINT_VERSION := v2.12.2
BUF_VERSION := v$(shell sed -n 's/.*"@bufbuild\/buf": "\(.*\)".*/\1/p' integration/clients/package.json)
PROTOC_GEN_GO_VERSION := v1.36.12
PROTOC_GEN_GO_GRPC_VERSION := v1.6.2
APIDIFF_VERSION := v0.0.0-20261211212107-2c960c75c82f
GOVULNCHECK_VERSION := v1.11.0
PIP_AUDIT_VERSION := 2.10.1

# How long each fuzz target runs under `make fuzz`.
FUZZTIME ?= 60s
# The last number of "[1/4]": how many steps the goal has.
STEPS := 3

FIRST_TARGETS := run setup build check test fmt generate compat test-full bench
described = grep -hE '^$(1):.*\#\# ' $(MAKEFILE_LIST)
in_columns := awk 'BEGIN {FS = ":.*\#\# "} {printf "  %-16s %s\n", $$1, $$2}'

.PHONY: help
help: ## List the targets
	@echo "To begin with:"
	@{ $(foreach target,$(FIRST_TARGETS),$(call described,$(target));) } | $(in_columns)
	@echo; echo "Others:"
	@$(call described,[a-z0-9-]+) | grep -v $(FIRST_TARGETS:%=-e '^%:') | $(in_columns)

## Using it

.PHONY: build
build: need-go ## Build bin/snakepit
	@.ci/step "[1/$(STEPS)] building bin/snakepit" \
	  go build -trimpath -o bin/snakepit ./cmd/snakepit

.PHONY: setup
setup: build $(VENV)/.ready ## Build, and make the Python environment .venv

.PHONY: run
run: STEPS := 4
run: setup ## Set everything up and run the digits example
	@echo "[4/4] running examples/digits …"
	@go build -o bin/digits ./examples/digits
	@bin/digits -python $(VENV)/bin/python

.PHONY: cluster
cluster: STEPS := 4
cluster: setup $(VENV)/.cluster ## Start three hosts as a cluster, kill one, and watch a data frame survive that
	@echo "[4/4] running examples/cluster …"
	@go build -o bin/cluster ./examples/cluster
	@bin/cluster -python $(VENV)/bin/python

$(VENV)/.cluster: $(VENV)/.ready examples/cluster/requirements.txt
	@.ci/step "installing pandas" .ci/python install $(VENV) -r examples/cluster/requirements.txt
	@touch $@

.PHONY: jobs
jobs: STEPS := 4
jobs: setup ## Import meeting notes as stored jobs, kill their service halfway, and watch it finish
	@echo "[4/4] running examples/jobs …"
	@go build -o bin/jobs ./examples/jobs
	@bin/jobs -python $(VENV)/bin/python

.PHONY: search
search: need-go ## Search sentences by meaning with a model from the hub, or from the folder MODEL
	@.ci/step "building examples/search" go build -o bin/search ./examples/search
	@bin/search -python "$$(.ci/python find)" -model "$${MODEL:-}" $${QUERY:+"$$QUERY"}

MOVABLE_PYTHON ?= $(BIN)/movable

.PHONY: onefile
onefile: STEPS := 1
onefile: build $(if $(filter file,$(origin MOVABLE_PYTHON)),movable-python) ## Build the digits example as one file with its Python, and run it
	bin/snakepit pack examples/digits/digits.py --python $(MOVABLE_PYTHON) --out examples/onefile/packs/digits.pack
	CGO_ENABLED=0 go build -o bin/onefile ./examples/onefile
	bin/onefile

.PHONY: movable-python
movable-python:
	@if [ -x $(BIN)/movable/bin/python3 ]; then :; \
	elif command -v micromamba >/dev/null; then .ci/step "installing a Python for packs" $(CONDA_CREATE) $(BIN)/movable python=3.13; \
	elif command -v uv >/dev/null; then uv python install --no-bin --install-dir $(BIN)/uv-python 3.13; ln -sfn $(BIN)/uv-python/cpython-3.13.* $(BIN)/movable; \
	else echo "packs need a Python that can be moved: install uv or micromamba" >&2; fi

.PHONY: need-go
need-go:
	@command -v go >/dev/null || { echo "Go 1.26 or newer is needed: see https://go.dev/dl" >&2; exit 1; }

$(VENV)/.made:
	@.ci/step "[2/$(STEPS)] making the Python environment .venv" .ci/python venv $(VENV)
	@touch $@

$(VENV)/.ready: $(VENV)/.made python/pyproject.toml examples/digits/requirements.txt
	@.ci/step "[3/$(STEPS)] installing the SDK and what the example needs" \
	  .ci/python install $(VENV) -e ./python -r examples/digits/requirements.txt
	@touch $@

## Installing it

include packaging/dist.mk packaging/install.mk

## Working on it

include integration/tests.mk

$(BENCH_VENV)/.ready: python/pyproject.toml integration/bench/requirements.txt
	@.ci/step "making $(BENCH_VENV)" .ci/python venv $(BENCH_VENV)
	@.ci/step "installing what the benchmark needs" .ci/python install $(BENCH_VENV) -e ./python -r integration/bench/requirements.txt
	@touch $@

$(BENCH_VENV)/.ray: $(BENCH_VENV)/.ready
	@.ci/step "installing Ray" .ci/python install $(BENCH_VENV) ray
	@touch $@

.PHONY: need-cc
need-cc:
	@command -v "$$(go env CC)" >/dev/null || { echo "the race detector needs a C compiler: $$(go env CC) isn't there" >&2; exit 1; }

.PHONY: lint
lint: ## Every linter, changing nothing
	@$(MAKE) -j2 lint-go lint-python lint-proto lint-js

.PHONY: lint-go
lint-go: need-go tools-go
	.ci/lint-go
	go mod tidy -diff

# Nothing runs these builds, so the compiler needn't optimize them.
.PHONY: cross
cross: need-go ## Build for the systems that nobody runs here, and with each tag that leaves a part out
	@for os in darwin windows; do echo "GOOS=$$os go build ./..."; GOOS=$$os go build -gcflags='all=-N -l' ./...; done
	@for tag in snakepit_nomcp snakepit_nootlp; do echo "go build -tags $$tag ./..."; go build -tags $$tag ./...; done

.PHONY: lint-proto
lint-proto: need-go tools-proto
	cd proto && buf lint && buf format -d --exit-code

# ruff reads all Python, the type checker the SDK's source alone.
# One file there is no Python, for a test of what the host says of it, and one is generated.
RUFF_TESTS = --config python/pyproject.toml --exclude syntax_error.py --exclude '*_pb2.py' integration cmd internal/pack packaging/chart

.PHONY: lint-python
lint-python: $(VENV)/.lint
	cd python && $(VENV)/bin/ruff format --check && $(VENV)/bin/ruff check && $(VENV)/bin/mypy
	cd examples && $(VENV)/bin/ruff format --check && $(VENV)/bin/ruff check
	$(VENV)/bin/ruff format --check $(RUFF_TESTS) && $(VENV)/bin/ruff check $(RUFF_TESTS) --ignore ANN,ARG,D,EM,INP,PLR,PTH,S,T20

.PHONY: lint-js
lint-js: node-clients
	$(BIN)/clients/node_modules/.bin/oxlint --deny-warnings --report-unused-disable-directives

.PHONY: fmt
fmt: need-go tools $(VENV)/.lint ## Rewrite what a formatter can
	golangci-lint fmt
	cd proto && buf format -w
	cd python && $(VENV)/bin/ruff format && $(VENV)/bin/ruff check --fix
	cd examples && $(VENV)/bin/ruff format && $(VENV)/bin/ruff check --fix

# The generator is older than the packages in .venv, so it has an environment of its own.
GENERATOR := $(BIN)/generator
GENERATOR_PYTHONS := '3.11 3.12'
# Python gets only the wire code that the SDK imports: stubs and messages of the first files, and messages of the others.
SDK_SERVICES := $(patsubst %,proto/snakepit/v1/%.proto,host worker) proto/snakepit/goplugin/*.proto
SDK_MESSAGES := $(patsubst %,proto/snakepit/v1/%.proto,debug deploy error lane mux policy)

$(GENERATOR)/.ready: python/requirements-generator.txt
	@.ci/step "making the environment of the generator" .ci/python venv $(@D) $(GENERATOR_PYTHONS)
	@.ci/step "installing it" .ci/python install $(@D) --no-compile -r $<
	@touch $@

.PHONY: generate
generate: tools-proto $(GENERATOR)/.ready ## Regenerate the wire code of both languages
	packaging/version
	cd proto && buf generate
	$(GENERATOR)/bin/python -m grpc_tools.protoc -I proto --python_out=python/src --pyi_out=python/src $(SDK_SERVICES) $(SDK_MESSAGES)
	$(GENERATOR)/bin/python -m grpc_tools.protoc -I proto --grpc_python_out=python/src $(SDK_SERVICES)
	cd examples/kv && $(GENERATOR)/bin/python -m grpc_tools.protoc -I . --python_out=. --pyi_out=. --grpc_python_out=. \
	  --go_out=kvpb --go_opt=paths=source_relative --go-grpc_out=kvpb --go-grpc_opt=paths=source_relative kv.proto
	cd integration/bench/orderpb && $(GENERATOR)/bin/python -m grpc_tools.protoc -I . --python_out=. --go_out=. --go_opt=paths=source_relative order.proto

# What the tree held before counts, not what is committed: it works on a tree with changes too.
GENERATED = git ls-files -z -- '*.pb.go' '*_pb2.py' '*_pb2.pyi' '*_pb2_grpc.py' | xargs -0 sha256sum

.PHONY: generate-check
generate-check: ## Fail when generated code is stale
	@if [ -z "$${CI:-}" ] && ! command -v uv >/dev/null && ! .ci/python find $(GENERATOR_PYTHONS) >/dev/null 2>&1; then \
	  echo "skipped: the generator needs uv, or one of the Pythons $(GENERATOR_PYTHONS)"; exit; fi; \
	before=$$($(GENERATED)); $(MAKE) generate; \
	diff <(echo "$$before") <($(GENERATED)) || { echo "generated code was stale; it's regenerated now: commit it" >&2; exit 1; }

.PHONY: compat
compat: export SNAKEPIT_TEST_PROGRAM := $(abspath bin/snakepit)
compat: build dev tools-proto python-clients apidiff ## Fail when a name of the last release's manual is gone, or one of its examples fails
	@go run ./integration/compat

# apidiff can't say its version, so the version is in its folder's name.
.PHONY: apidiff
apidiff: $(BIN)/apidiff-$(APIDIFF_VERSION)/apidiff
	@ln -sf apidiff-$(APIDIFF_VERSION)/apidiff $(BIN)/apidiff

$(BIN)/apidiff-$(APIDIFF_VERSION)/apidiff:
	@GOBIN=$(@D) .ci/step "building apidiff" go install golang.org/x/exp/cmd/apidiff@$(APIDIFF_VERSION)

.PHONY: audit audit-go audit-python
audit: ## Look up known vulnerabilities of Go's and the SDK's dependencies; needs the internet
	@$(MAKE) --keep-going audit-go audit-python

audit-go: need-go
	@.ci/tool $(BIN) golang.org/x/vuln/cmd/govulncheck $(GOVULNCHECK_VERSION)
	$(BIN)/govulncheck ./...

# The SDK pins nothing, so this checks the versions that a new installation gets.
PIP_AUDIT := $(BIN)/pip-audit-$(PIP_AUDIT_VERSION)
audit-python: $(PIP_AUDIT)/.ready
	$(PIP_AUDIT)/bin/pip-audit --strict --progress-spinner off python

$(PIP_AUDIT)/.ready:
	@.ci/step "making the environment of pip-audit" .ci/python venv $(@D)
	@.ci/step "installing it" .ci/python install $(@D) --no-compile pip-audit==$(PIP_AUDIT_VERSION)
	@touch $@

.PHONY: fuzz
fuzz: need-go ## Run each fuzz target for FUZZTIME
	@for dir in $$(go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}' ./...); do \
	  for target in $$(go test -list '^Fuzz' "$$dir" | grep '^Fuzz' || true); do \
	    echo "== $$target in $${dir#$(CURDIR)/}"; \
	    go test -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) "$$dir"; \
	  done; \
	done

.PHONY: clean
clean: ## Remove what was built, but for the tools in .bin
	rm -rf bin dist out .venv .venv-* $(BIN)/tests

## What the above stand on

# The tests import a small part of these packages, so pip doesn't compile them all in advance.
# One import compiles the large ones. Several tests would otherwise do that at once, and sandboxes each time.
.PHONY: dev
dev: $(VENV)/.dev ## Install what the tests need into .venv

$(VENV)/.dev: $(VENV)/.ready python/requirements-dev.txt
	@.ci/step "installing what the tests need" .ci/python install $(VENV) --no-compile -r python/requirements-dev.txt
	@$(VENV)/bin/python -c 'import hypothesis, matplotlib.pyplot, pandas, polars, pydantic, pytest, sympy'
	@touch $@

$(VENV)/.lint: $(VENV)/.dev python/requirements-lint.txt
	@.ci/step "installing Python's linters" .ci/python install $(VENV) --no-compile -r python/requirements-lint.txt
	@touch $@

$(abspath .)/.venv-%/.dev: python/pyproject.toml python/requirements-dev.txt
	@.ci/step "making .venv-$*" .ci/python venv .venv-$* $*
	@.ci/step "installing what Python's tests need into .venv-$*" .ci/python install .venv-$* --no-compile -e ./python -r python/requirements-dev.txt
	@touch $@

# pyarrow stays outside the environments: pandas imports it wherever it can, and its threads keep a
# forkserver from forking. Only the tests that are marked `arrow` get it.
$(abspath .)/%/arrow/.ready: $(abspath .)/%/.dev python/requirements-arrow.txt
	@.ci/step "installing pyarrow beside $*" .ci/python install $* --no-compile --upgrade --no-deps --target $(@D) -r python/requirements-arrow.txt
	@touch $@

.PHONY: prometheus
prometheus:
	@.ci/prometheus $(BIN)

# Other programs that the tests run. The linter for JavaScript and buf come with those of Node.
.PHONY: python-clients node-clients system-packages
python-clients: $(BIN)/clients/venv/.ready
node-clients: $(BIN)/clients/.ready

$(BIN)/clients/venv/.ready: integration/clients/requirements.txt
	@.ci/step "making the environment of Python's clients" .ci/python venv $(@D)
	@.ci/step "installing them" .ci/python install $(@D) --no-compile -r $<
	@touch $@

# FastAPI and FastMCP, for integration/peers. Only `make test-full` needs them.
.PHONY: peers
peers: $(BIN)/peers/.ready

$(BIN)/peers/.ready: integration/peers/requirements.txt python/pyproject.toml
	@.ci/step "making the environment of FastAPI and FastMCP" .ci/python venv $(@D)
	@.ci/step "installing them" .ci/python install $(@D) --no-compile -e ./python -r $<
	@touch $@

# Generators of clients, schemathesis, and FastAPI with a server. Only `make test-full` needs them.
.PHONY: generators
generators: $(BIN)/generators/.ready

$(BIN)/generators/.ready: $(addprefix integration/generators/,requirements.txt package.json package-lock.json)
	@mkdir -p $(@D) && cp $^ $(@D)
	@.ci/step "making the environment of schemathesis" .ci/python venv $(@D)/venv
	@.ci/step "installing it" .ci/python install $(@D)/venv --no-compile -r $<
	@.ci/step "installing the generator for TypeScript" npm ci --prefix $(@D) --no-audit --no-fund --ignore-scripts
	@touch $@

$(BIN)/clients/.ready: integration/clients/package.json integration/clients/package-lock.json
	@command -v npm >/dev/null || { echo "buf, the linter for JavaScript and the tests of the page need Node 20 or newer, with npm" >&2; exit 1; }
	@mkdir -p $(@D) && cp $^ $(@D)
	@.ci/step "installing Node's clients" npm --prefix $(@D) ci --ignore-scripts --no-audit --no-fund --prefer-offline --loglevel=error
	@touch $@

# After Prometheus, which uses apt too.
system-packages: prometheus
	@.ci/packages chromium:chromium nginx:nginx wrk:wrk ip:iproute2 systemctl:systemd curl:curl openssl:openssl pgrep:procps pg_createcluster:postgresql pgbouncer:pgbouncer faketime:faketime \
	  podman:podman runc:runc /usr/lib/podman/netavark:netavark /usr/lib/podman/aardvark-dns:aardvark-dns iptables:iptables mmdebstrap:mmdebstrap

.PHONY: tools
tools: tools-go tools-proto ## Put the pinned tools into .bin
.PHONY: tools-go tools-proto
tools-go: need-go
	@.ci/tool $(BIN) github.com/golangci/golangci-lint/v2/cmd/golangci-lint $(GOLANGCI_LINT_VERSION)
# buf takes minutes to build, so its makers' program comes with Node's clients, in the same version.
tools-proto: need-go node-clients
	@PATH=$$PATH:$(BIN)/clients/node_modules/.bin .ci/tool $(BIN) github.com/bufbuild/buf/cmd/buf $(BUF_VERSION)
	@.ci/tool $(BIN) google.golang.org/protobuf/cmd/protoc-gen-go $(PROTOC_GEN_GO_VERSION)
	@.ci/tool $(BIN) google.golang.org/grpc/cmd/protoc-gen-go-grpc $(PROTOC_GEN_GO_GRPC_VERSION)
