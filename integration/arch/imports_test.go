// Package arch_test holds the rules about the shape of the project that no linter
// checks for us: which package may import which, that every package says what it
// is and whom it's for, that new code is private and plain, that no goroutine goes unowned, that tests don't sleep, and that the text
// speaks of the project alone.
//
// Each rule is a function from what it looks at to the faults it found, so that
// planted_test.go can show that it finds them.
package arch_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/snakepit-go/snakepit"

// mayImport is the whole architecture: for each package, which of ours it may
// import; "" is the module's root. A package absent from it is a fault; so is an
// import that is absent from its row.
func mayImport() map[string][]string {
	return map[string][]string{
		"":                     {"internal/tooltypes", "proto/errdefs", "internal/toolsession", "proto/values"},
		"proto/snakepit/v1":    {},
		"proto/errdefs":        {"proto/snakepit/v1"},
		"proto/values":         {"proto/errdefs"},
		"proto/names":          {"proto/errdefs"},
		"proto/rawio":          {},
		"host/direct":          {"host/internal/preface", "proto/errdefs", "proto/rawio"},
		"host/driver":          {"proto/errdefs", "proto/names"},
		"host/breaker":         {"proto/errdefs"},
		"host/fairqueue":       {},
		"host/procrecords":     {"host/driver", "proto/errdefs"},
		"host/stats":           {"proto/errdefs"},
		"host/throttle":        {"host/fairqueue"},
		"host/toolfunc":        {"proto/errdefs", "proto/names"},
		"host/pool":            {"internal/codetrial", "host/breaker", "host/driver", "host/fairqueue", "host/procrecords", "host/stats", "host/throttle", "host/tracing", "internal/checkpoint", "internal/sandbox", "internal/sleep", "proto/errdefs", "proto/names"},
		"host/session":         {"host/driver", "host/internal/sessions"},
		"host/balance":         {"host/driver", "proto/errdefs", "proto/names"},
		"host":                 {"host/balance", "host/breaker", "host/driver", "host/internal/abilities", "host/internal/callids", "host/internal/carry", "host/internal/jobs", "host/internal/keptresults", "host/internal/lifetime", "host/internal/lossless", "host/internal/outcome", "host/internal/poolset", "host/internal/sessions", "host/internal/toolcatalog", "host/nearest", "host/pool", "host/procrecords", "host/stats", "host/toolfunc", "host/tracing", "internal/checkpoint", "internal/claims", "internal/sandbox", "internal/sessionpage", "internal/toolhints", "internal/toolsession", "proto/errdefs", "proto/names"},
		"host/backups":         {},
		"host/boltfile":        {},
		"host/config":          {"host/config/exs", "host/internal/arrival", "host/logcategory", "host/nearest", "host/userfile", "internal/credentials", "proto/errdefs", "proto/names", "internal/servicelinks"},
		"host/config/exs":      {},
		"host/discover":        {"host/config", "host/userfile", "internal/socketdir", "proto/errdefs"},
		"host/logging":         {"host/logcategory", "internal/credentials"},
		"host/logcategory":     {},
		"host/events":          {"proto/snakepit/v1"},
		"host/tracing":         {"proto/errdefs", "proto/names"},
		"host/telemetry":       {"host", "host/driver", "host/events", "host/internal/sessions", "host/logging", "host/members", "host/pool", "host/stats", "host/tracing", "internal/memorystore", "internal/otelenv", "proto/errdefs", "proto/names", "proto/values"},
		"host/web":             {"host/internal/durablefile", "host/access", "host/internal/arrival", "host/internal/callerloss", "host/internal/edge", "host/internal/oidc", "host/internal/quota", "host/internal/ticket", "host/userfile", "internal/rawtcp", "proto/errdefs", "proto/names", "proto/snakepit/v1"},
		"host/results":         {"host/driver", "proto/errdefs"},
		"host/stacks":          {"host/driver", "proto/errdefs", "proto/names", "proto/snakepit/v1"},
		"host/crashes":         {"host/driver", "host/stacks"},
		"host/access":          {"host/driver", "host/internal/arrival", "host/internal/subject", "host/userfile", "internal/identity", "internal/toolhints", "proto/errdefs", "proto/names"},
		"host/jsontool":        {"host/driver", "internal/mediatype", "internal/toolhints", "proto/errdefs", "proto/values"},
		"host/httpapi":         {"host", "host/access", "host/config", "host/crashes", "host/driver", "host/internal/arrival", "host/internal/callerloss", "host/internal/jobs", "host/internal/numbertext", "host/internal/openapi", "host/internal/upload", "host/jsontool", "host/rpc", "host/userfile", "host/web", "internal/callread", "internal/mediatype", "internal/pixels", "internal/tooltypes", "proto/errdefs", "proto/snakepit/v1", "proto/values"},
		"host/mcpserver":       {"", "host/access", "host/config", "host/driver", "host/internal/callerloss", "host/internal/jobs", "host/internal/mcpcontent", "host/internal/mcpjobs", "host/internal/mcpschema", "host/internal/numbertext", "host/jsontool", "internal/sleep", "internal/toolhints", "proto/errdefs", "proto/names", "proto/values"},
		"host/page":            {"host", "host/access", "host/web"},
		"host/members":         {"proto/snakepit/v1"},
		"host/nearest":         {},
		"host/userfile":        {},
		"host/watch":           {"internal/importlist"},
		"host/hosttest":        {"host", "host/driver", "proto/errdefs", "proto/values", "host/internal/lossless"},
		"host/input":           {""},
		"host/inprocess":       {"", "host", "host/input", "internal/callread", "internal/callrequest", "proto/errdefs", "proto/names", "proto/values"},
		"host/snakepittest":    {"", "host", "host/driver", "host/inprocess", "plugin/invocation", "plugin/lane", "plugin/worker", "proto/errdefs", "proto/snakepit/v1"},
		"host/client":          {"", "internal/socketdir", "host/discover", "host/events", "host/input", "host/internal/mux", "host/internal/outcome", "host/toolfunc", "host/tracing", "internal/callrequest", "internal/putbuffer", "internal/sleep", "proto/errdefs", "internal/toolsession", "proto/names", "proto/snakepit/v1", "proto/values"},
		"host/rpc":             {"cluster/link", "host", "host/access", "host/config", "host/direct", "host/driver", "host/events", "host/internal/callerloss", "host/internal/mux", "host/members", "host/stacks", "host/tracing", "internal/callread", "internal/callrequest", "internal/identity", "internal/sessionpage", "internal/unixpeer", "proto/errdefs", "internal/toolsession", "proto/names", "proto/snakepit/v1", "proto/values", "host/internal/lossless", "host/internal/abilities"},
		"plugin":               {"internal/codetrial", "adapters/python/venv", "host/boltfile", "host/crashes", "host/driver", "host/stacks", "internal/checkpoint", "internal/fdpass", "internal/importlist", "internal/sandbox", "internal/sleep", "internal/workerdir", "plugin/hardware", "plugin/internal/confined", "plugin/invocation", "plugin/lane", "plugin/ledger", "plugin/proc", "plugin/shim", "proto/errdefs", "proto/names", "proto/snakepit/v1", "internal/specdigest", "internal/servicelinks"},
		"internal/workerdir":   {},
		"internal/socketdir":   {},
		"internal/sandbox":     {},
		"plugin/hardware":      {},
		"plugin/invocation":    {"host/driver", "plugin/lane", "proto/snakepit/v1"},
		"plugin/proc":          {},
		"plugin/shim":          {"internal/fdpass", "plugin/proc"},
		"plugin/ledger":        {"host/driver", "host/boltfile", "proto/errdefs"},
		"plugin/arena":         {},
		"plugin/lane":          {"internal/identity", "internal/unixpeer", "plugin/arena", "proto/errdefs", "proto/names", "proto/rawio", "proto/snakepit/v1"},
		"plugin/lane/lanetest": {"plugin/lane", "proto/errdefs", "proto/snakepit/v1", "proto/values"},
		"cluster":              {"cluster/fsm", "cluster/internal/claimtable", "cluster/internal/claimwriter", "cluster/internal/memoryrecord", "cluster/internal/recordtables", "internal/ruleset", "cluster/leader", "host/boltfile", "host/driver", "internal/checkpoint", "internal/claims", "internal/records", "internal/sessionpage", "proto/errdefs", "proto/names", "proto/snakepit/v1"},
		"plugin/worker":        {"", "internal/sleep", "plugin/lane", "proto/errdefs", "proto/names", "proto/snakepit/v1", "proto/values"},
		"adapters/program":     {},
		"cluster/fsm":          {"cluster/internal/claimtable", "cluster/internal/memoryrecord", "cluster/internal/recordtables", "internal/ruleset", "host/driver", "internal/checkpoint", "proto/errdefs", "proto/names", "proto/snakepit/v1"},
		"cluster/leader":       {"cluster/fsm", "host/driver", "internal/ruleset", "proto/errdefs", "proto/names", "proto/snakepit/v1"},
		"cluster/link":         {"host/userfile", "internal/rawtcp", "internal/sleep", "proto/errdefs", "proto/names", "proto/snakepit/v1"},
		"adapters/exec":        {"adapters/program", "host/driver", "proto/errdefs"},
		"adapters/python":      {"adapters/program", "adapters/python/venv", "host/driver", "proto/errdefs", "internal/samefile"},
		"adapters/python/venv": {"adapters/program"},

		"adapters/python/environment": {"internal/envbuilder", "proto/errdefs", "python"},
		"internal/envbuilder":         {"proto/errdefs", "python"},

		"host/internal/mcpcontent": {"host/driver", "host/internal/mcpschema", "host/jsontool", "internal/mediatype", "internal/pixels", "proto/errdefs", "proto/values"},
		"host/internal/mcpjobs":    {"host/driver", "proto/errdefs"},
		"host/internal/mcpschema":  {"host/driver", "host/internal/numbertext", "host/jsontool", "internal/toolhints"},
		"host/internal/numbertext": {},

		"internal/buildwatch":         {},
		"internal/credentials":        {},
		"internal/gengo":              {"", "internal/tooltypes"},
		"internal/identity":           {},
		"internal/mediatype":          {},
		"internal/rawtcp":             {"proto/rawio"},
		"internal/servicelinks":       {},
		"internal/sleep":              {},
		"internal/fdpass":             {},
		"host/internal/preface":       {"proto/errdefs"},
		"internal/container":          {},
		"plugin/internal/confined":    {"internal/container", "internal/sandbox", "internal/sleep", "internal/workerdir", "plugin/proc"},
		"internal/putbuffer":          {"plugin/arena", "proto/errdefs", "proto/values"},
		"internal/unixpeer":           {"proto/errdefs"},
		"host/internal/jobs":          {"host/driver", "proto/errdefs"},
		"host/internal/upload":        {"host/driver", "host/internal/numbertext", "host/userfile", "host/web", "internal/mediatype", "internal/toolhints", "internal/tooltypes", "proto/errdefs", "proto/names", "proto/values"},
		"host/internal/openapi":       {"host/internal/upload", "host/jsontool", "internal/toolhints", "internal/tooltypes"},
		"host/internal/activity":      {"host", "host/access", "host/rpc", "host/stacks", "host/stats", "host/web", "proto/errdefs", "proto/snakepit/v1"},
		"internal/sessionpage":        {},
		"internal/samefile":           {},
		"internal/toolsession":        {},
		"internal/codetrial":          {"host/driver", "proto/errdefs"},
		"internal/specdigest":         {"host/driver"},
		"internal/pixels":             {"proto/values"},
		"internal/toolhints":          {"host/driver", "proto/values"},
		"internal/tooltypes":          {},
		"internal/importlist":         {},
		"internal/callread":           {"host/driver"},
		"internal/callrequest":        {"", "host/driver", "proto/snakepit/v1"},
		"host/internal/callids":       {"host/driver", "host/internal/callerloss", "host/internal/carry", "host/internal/jobs", "host/internal/keptresults", "host/internal/outcome", "host/internal/sessions", "host/pool", "host/results", "internal/claims", "proto/errdefs"},
		"host/internal/poolset":       {"host/driver", "host/pool", "proto/errdefs"},
		"internal/memorystore":        {"host/driver", "internal/checkpoint", "internal/sleep", "internal/socketdir", "proto/errdefs", "proto/snakepit/v1"},
		"internal/bundle":             {"proto/errdefs"},
		"internal/bundle/packing":     {"host/userfile", "internal/bundle", "proto/errdefs"},
		"internal/rollout":            {"internal/records", "proto/errdefs", "proto/names", "proto/snakepit/v1"},
		"host/internal/deploy":        {"cluster", "cluster/fsm", "host/pool", "internal/bundle", "internal/records", "internal/rollout", "proto/errdefs", "proto/names", "proto/snakepit/v1"},
		"adapters/interpreter":        {"", "proto/errdefs", "proto/values"},
		"cmd/host/internal/repl":      {"adapters/interpreter", "cmd/host/internal/input", "cmd/host/output", "proto/errdefs", "proto/values", "proto/names"},
		"cmd/host/internal/input":     {"proto/errdefs"},
		"cmd/host/internal/headroom":  {},
		"cmd/host/internal/deploying": {"cmd/host/output", "internal/bundle", "internal/bundle/packing", "internal/rollout", "proto/errdefs", "proto/snakepit/v1"},
		"host/internal/arrival":       {},
		"internal/testissuer":         {},
		"host/internal/quota":         {"proto/errdefs"},
		"host/internal/oidc":          {"host/access", "host/internal/arrival", "host/internal/quota", "host/internal/subject", "internal/identity", "proto/errdefs", "proto/names"},
		"host/internal/ticket":        {"internal/records", "proto/errdefs"},
		"host/internal/edge":          {"host/internal/arrival", "host/internal/oidc", "host/internal/porthandover", "internal/records"},
		"host/internal/subject":       {"host/internal/quota", "internal/identity"},
		"host/internal/carry":         {"host/driver", "host/internal/callerloss", "host/internal/outcome", "internal/callread", "internal/sleep", "proto/errdefs", "proto/snakepit/v1"},
		"host/internal/porthandover":  {"host/internal/carry", "host/internal/socket", "host/internal/upgrade"},
		"host/internal/mux":           {"host/internal/callerloss", "host/internal/preface", "internal/fdpass", "internal/rawtcp", "plugin/arena", "proto/errdefs", "proto/rawio", "proto/snakepit/v1"},
		"host/internal/sessions":      {"host/driver", "host/fairqueue", "host/internal/abilities", "host/internal/jobs", "host/internal/lifetime", "host/internal/lossless", "host/internal/outcome", "host/internal/poolset", "host/internal/toolcatalog", "host/pool", "internal/callread", "internal/checkpoint", "internal/identity", "proto/errdefs", "proto/names"},
		"host/internal/lifetime":      {"host/driver"},
		"host/internal/abilities":     {"host/driver", "internal/checkpoint", "internal/sessionpage"},
		"host/internal/lossless":      {},
		"host/internal/outcome":       {"proto/errdefs"},
		"host/internal/toolcatalog":   {"host/driver", "host/nearest", "host/pool", "internal/toolhints", "proto/errdefs", "proto/names"},

		"internal/checkpoint":                {"host/driver", "proto/errdefs", "proto/names"},
		"internal/checkpoint/checkpointtest": {"host/driver", "internal/checkpoint", "proto/errdefs", "proto/names"},

		"python":     {},
		"docs":       {},
		"host/embed": {"internal/codetrial", "", "internal/checkpoint", "internal/socketdir", "internal/workerdir", "adapters/exec", "adapters/python", "adapters/python/environment", "adapters/python/venv", "cluster", "cluster/link", "host", "host/access", "host/backups", "host/config", "host/crashes", "host/discover", "host/driver", "host/events", "host/httpapi", "host/inprocess", "host/internal/activity", "host/internal/arrival", "host/internal/carry", "host/internal/datadir", "host/internal/deploy", "host/internal/edge", "host/internal/keptresults", "host/internal/node", "host/internal/oidc", "host/internal/porthandover", "host/internal/probes", "host/internal/socket", "host/internal/upgrade", "host/internal/workerlogs", "host/logging", "host/mcpserver", "host/members", "host/nearest", "host/page", "host/pool", "host/rpc", "host/telemetry", "host/userfile", "host/watch", "host/web", "internal/buildwatch", "internal/bundle", "internal/checkpoint", "internal/clustersecret", "internal/credentials", "internal/importlist", "internal/joining", "internal/memorystore", "internal/otelenv", "internal/putbuffer", "internal/records", "internal/safejson", "internal/sandbox", "internal/tokens", "plugin", "plugin/arena", "plugin/ledger", "plugin/proc", "proto/errdefs", "proto/names", "proto/snakepit/v1", "proto/values", "internal/samefile", "internal/specdigest", "internal/sleep", "host/internal/abilities"},

		"host/internal/durablefile":        {"host/boltfile"},
		"internal/socketdir/socketdirtest": {"internal/socketdir"},
		"host/internal/filelock":           {"host/discover"},
		"host/internal/datadir":            {"host/boltfile", "host/discover", "host/internal/durablefile", "host/internal/filelock", "host/internal/workerlogs", "host/members", "host/userfile", "internal/socketdir", "internal/workerdir", "plugin", "plugin/ledger", "plugin/proc", "plugin/shim", "proto/errdefs"},
		"host/internal/probes":             {"host/web", "proto/errdefs"},
		"internal/tokens":                  {"host/access", "internal/records", "internal/sleep", "proto/errdefs", "proto/names", "proto/snakepit/v1"},
		"internal/safejson":                {"proto/names"},
		"internal/joining":                 {"host/discover"},
		"internal/otelenv":                 {"host/config"},
		"host/internal/workerlogs":         {},
		"host/internal/socket":             {"host/discover", "host/internal/filelock", "proto/errdefs"},
		"host/internal/upgrade":            {"host/internal/socket", "internal/buildwatch", "internal/fdpass", "internal/ruleset", "proto/errdefs"},
		"cluster/internal/claimtable":      {"internal/claims", "proto/snakepit/v1"},
		"cluster/internal/claimwriter":     {"cluster/internal/claimtable", "internal/claims", "proto/errdefs", "proto/snakepit/v1"},
		"host/internal/callerloss":         {"proto/errdefs"},
		"host/internal/keptresults":        {"host/driver", "internal/claims", "proto/errdefs", "proto/snakepit/v1"},
		"internal/claims":                  {"proto/errdefs"},
		"internal/records":                 {},
		"internal/ruleset":                 {},
		"cluster/internal/memoryrecord":    {"host/driver", "internal/checkpoint", "proto/errdefs", "proto/snakepit/v1"},
		"cluster/internal/recordtables":    {"internal/records", "proto/errdefs", "proto/names", "proto/snakepit/v1"},

		"host/internal/formation": {"cluster", "cluster/link", "host/driver", "host/members", "host/userfile", "internal/clustersecret", "internal/sleep", "proto/errdefs", "proto/names", "proto/snakepit/v1"},
		"internal/clustersecret":  {"host/userfile", "proto/errdefs"},
		"integration/containers":  {},
		"integration/formation":   {},
		"host/internal/takeover":  {"cluster", "host/driver", "host/internal/datadir", "plugin", "plugin/proc", "proto/errdefs"},
		"host/internal/node":      {"cluster", "cluster/link", "host", "host/config", "host/driver", "host/internal/datadir", "host/internal/filelock", "host/internal/formation", "host/internal/takeover", "host/members", "host/rpc", "internal/memorystore", "plugin", "plugin/proc", "proto/errdefs", "proto/names", "proto/snakepit/v1", "host/internal/lossless"},

		"cmd/host/output":              {"", "internal/pixels", "internal/safejson", "proto/errdefs", "proto/names", "proto/values"},
		"cmd/host/arguments":           {"cmd/host/output", "host/config", "host/nearest", "host/userfile", "proto/values"},
		"cmd/host/backend":             {"", "cluster/link", "cmd/host/internal/deploying", "cmd/host/output", "host", "host/client", "host/config", "host/driver", "host/embed", "host/events", "host/members", "host/stacks", "internal/callread", "internal/callrequest", "proto/errdefs", "proto/snakepit/v1", "proto/values"},
		"cmd/host/backend/backendtest": {"cmd/host/backend", "host"},
		"cmd/host/doctor":              {"adapters/python/environment", "cluster/link", "cmd/host/output", "host/config", "host/discover", "host/driver", "host/embed", "host/jsontool", "internal/clustersecret", "internal/container", "internal/credentials", "internal/otelenv", "internal/sandbox", "plugin", "plugin/arena", "plugin/hardware", "plugin/shim", "proto/errdefs"},
		"cmd/host/flamegraph":          {"proto/errdefs", "proto/names"},
		"cmd/host/loadgen":             {},
		"cmd/host/sdk":                 {"adapters/program", "adapters/python/venv", "proto/errdefs", "python"},
		"cmd/host/top":                 {"cmd/host/backend", "cmd/host/output", "host"},
		"cmd/host":                     {"cmd/host/cli"},
		"cmd/snakepit":                 {"cmd/host/cli"},
		"cmd/host/cli":                 {"", "docs", "internal/codetrial", "python", "internal/socketdir", "adapters/interpreter", "cmd/host/internal/repl", "adapters/python/venv", "cluster/link", "cmd/host/arguments", "cmd/host/backend", "cmd/host/doctor", "cmd/host/flamegraph", "cmd/host/internal/deploying", "cmd/host/internal/headroom", "cmd/host/internal/input", "cmd/host/loadgen", "cmd/host/output", "cmd/host/sdk", "cmd/host/top", "host", "host/access", "host/backups", "host/config", "host/crashes", "host/discover", "host/driver", "host/embed", "host/events", "host/mcpserver", "host/members", "host/nearest", "host/stacks", "host/userfile", "host/web", "internal/buildwatch", "internal/checkpoint", "internal/envbuilder", "internal/gengo", "internal/joining", "internal/rollout", "internal/tokens", "plugin/hardware", "plugin/proc", "proto/errdefs", "proto/names", "proto/snakepit/v1", "proto/values", "internal/samefile"},

		"examples/cluster":      {"", "host/client", "proto/errdefs"},
		"examples/digits":       {"", "host/embed"},
		"examples/goworker":     {"plugin/worker", "proto/errdefs"},
		"examples/interpreter":  {"", "adapters/interpreter", "host/embed"},
		"examples/kv":           {"examples/kv/kvpb", "examples/kv/kvplugin"},
		"examples/kv/kvpb":      {},
		"examples/kv/kvplugin":  {"examples/kv/kvpb"},
		"examples/search":       {"examples/search/tools", "host/embed"},
		"examples/search/tools": {""},
		"examples/web":          {"", "host/embed", "proto/errdefs"},
		"integration/arch":      {},
		"integration/bench":     {"", "cmd/host/cli", "cmd/host/loadgen", "cmd/host/output", "host/client", "host/embed", "integration/internal/release", "proto/rawio", "proto/values"},
		"integration/deploys":   {},
		"integration/census":    {"plugin/proc"},
		"integration/gengo":     {},
		"integration/compat":    {"integration/internal/release", "internal/socketdir"},
		"integration/program":   {},
		"integration/promises":  {},
		"integration/releases":  {},
		"integration/values":    {},
		"integration/chaos":     {},
		"integration/install":   {},
		"integration/failover":  {"", "cluster/link", "host/client", "proto/errdefs"},
		"integration":           {},

		"integration/interpreter":      {},
		"integration/hostbench":        {},
		"integration/internal/figures": {},
		"integration/internal/release": {},
		"integration/internal/testrun": {"internal/slow"},
		"internal/slow":                {},
	}
}

// mustNotReach limits what a package may pull in, however far down.
func mustNotReach() map[string][]string {
	return map[string][]string{
		"host":        {"os/exec", "github.com/hashicorp/raft", "github.com/hashicorp/go-plugin", "go.etcd.io"},
		"host/client": {"github.com/hashicorp", "go.etcd.io"},
		// Users' tests import it, and shouldn't get what our own tests need.
		"host/snakepittest": {"github.com/google/go-cmp", "pgregory.net/rapid", "github.com/hashicorp/raft", "go.etcd.io"},
		// It's executed again as a process that must stay small.
		"plugin/shim": {"google.golang.org", "github.com/hashicorp", "go.etcd.io", "net/http"},
		"plugin":      {module + "/cluster", "github.com/hashicorp/raft"},
		"cluster":     {module + "/plugin", "github.com/hashicorp/go-plugin", "os/exec"},
	}
}

// pkg is what `go list` says about one package.
type pkg struct {
	ImportPath, Name, Dir, Doc         string
	Imports, Deps                      []string
	TestImports, XTestImports          []string
	GoFiles, TestGoFiles, XTestGoFiles []string
	IgnoredGoFiles                     []string // those of other systems and tags
}

// name is the path inside the module.
func (p pkg) name() string {
	return strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, module), "/")
}

func (p pkg) generated() bool { return strings.HasPrefix(p.ImportPath, module+"/proto/snakepit/") }

func packages(t *testing.T) []pkg {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "list", "-tags", "integration",
		"-json=ImportPath,Name,Dir,Doc,Imports,TestImports,XTestImports,Deps,GoFiles,IgnoredGoFiles,TestGoFiles,XTestGoFiles", module+"/...")
	var complaints strings.Builder
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &complaints)
	}
	var all []pkg
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p pkg
		switch err := dec.Decode(&p); {
		case errors.Is(err, io.EOF):
			return all
		case err != nil:
			t.Fatal(err)
		}
		all = append(all, p)
	}
}

func TestImportsFollowTheMap(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		report(t, importFaults(p, mayImport(), mustNotReach()))
	}
}

func TestEveryPackageSaysWhatItIs(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		report(t, docFaults(p))
	}
}

func TestNoPromiseIsLeftToTheFullRun(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		report(t, promiseFaults(p))
	}
}

// importFaults finds imports that a package's row doesn't allow, near and far.
func importFaults(p pkg, may, mustNot map[string][]string) []string {
	allowed, ok := may[p.name()]
	if !ok {
		return []string{fmt.Sprintf("%s: no row in mayImport; say what it may import", p.ImportPath)}
	}
	var faults []string
	for _, imp := range p.Imports {
		if !within(imp, module) {
			continue
		}
		if rel := (pkg{ImportPath: imp}).name(); !slices.Contains(allowed, rel) {
			faults = append(faults, fmt.Sprintf("%s imports %q; its row allows %q", p.ImportPath, rel, allowed))
		}
	}
	for _, dep := range p.Deps {
		for _, bad := range mustNot[p.name()] {
			if within(dep, bad) {
				faults = append(faults, fmt.Sprintf("%s reaches %s", p.ImportPath, dep))
			}
		}
	}
	return faults
}

// promiseFaults finds a way for a test of the promises to leave `make test`.
func promiseFaults(p pkg) []string {
	imports := slices.Concat(p.Deps, p.TestImports, p.XTestImports)
	if !within(p.name(), "integration/promises") || !slices.Contains(imports, module+"/internal/slow") {
		return nil
	}
	return []string{p.ImportPath + " imports internal/slow; `make test` runs the test of each promise"}
}

func docFaults(p pkg) []string {
	if p.Doc != "" || len(p.GoFiles) == 0 || p.generated() {
		return nil
	}
	return []string{filepath.Join(p.Dir, "doc.go") + ": no package comment"}
}

// within reports whether an import path is root or lies under it.
func within(path, root string) bool { return path == root || strings.HasPrefix(path, root+"/") }

func report(t *testing.T, faults []string) {
	t.Helper()
	for _, fault := range faults {
		t.Error(fault)
	}
}
