package plugin

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/workerdir"
)

// argumentsVariable holds the adapter's arguments, as a JSON object of texts. They may be
// secret, so they aren't on the command line, which every user can read.
const argumentsVariable = "SNAKEPIT_WORKER_ARGS"

// environ returns a worker's environment. It begins with what the worker inherits from the host, with
// its Python environment activated, and the working directory. The command's own variables come after that and
// win, but can't set a reserved name. Last come the variables that the knobs ask for, unless they are set already.
func environ(inherited []string, dir string, spec driver.Spec) []string {
	env := activate(inherited, spec.Command)
	if filepath.IsAbs(dir) {
		env = append(env, "PWD="+dir)
	}
	for _, kv := range spec.Command.Env {
		if key, _, ok := strings.Cut(kv, "="); ok && !reserved(key) {
			env = append(env, kv)
		}
	}
	s := spec.Settings
	env = append(env, threadLimits(env, s.Threads)...)
	if s.Slots > 0 {
		env = append(env, "SNAKEPIT_WORKER_SLOTS="+strconv.Itoa(s.Slots))
	}
	env = append(env, "SNAKEPIT_WORKER_EDITION="+strconv.Itoa(edition))
	if s.PerSession {
		env = append(env, "SNAKEPIT_WORKER_PER_SESSION=1")
	}
	if s.AdapterArgs != "" {
		env = append(env, argumentsVariable+"="+s.AdapterArgs)
	}
	return append(env, "PYTHONUTF8=1", "GRPC_ENABLE_FORK_SUPPORT=false")
}

// environ returns the whole environment of the process, in which each name stands once.
func (p *process) environ(spec driver.Spec, more ...string) []string {
	inherited := inherit(os.Environ(), spec.Command.Inherit, p.l.cfg.Secret)
	if p.sandbox != nil {
		inherited = forSandbox(inherited, spec.Command.Inherit)
		more = append(slices.Clone(more), sandboxVariable+"="+p.sandbox.String())
	}
	env := append(environ(inherited, p.cmd.Dir, spec), more...)
	level, _ := p.l.logLevel.now()
	env = append(env, "SNAKEPIT_WORKER_ID="+string(p.id), tokenVariable+"="+p.token, logLevelVariable+"="+level)
	env = append(env, "SNAKEPIT_WORKER_STACKS="+filepath.Join(p.base.Dir, stackFile))
	env = append(env, "SNAKEPIT_WORKER_SCRATCH="+workerdir.ScratchLink(p.base.Dir))
	if p.private != "" {
		env = append(env, "SNAKEPIT_WORKER_FOLDER="+p.private.Files(), "TMPDIR="+p.private.Temp())
	}
	imports := adaptercode.ImportList(p.l.cfg.Dir, spec.Pool)
	if _, err := os.Stat(imports); err == nil && p.sandbox == nil { // The host watches the pool's files.
		env = append(env, adaptercode.ImportListVariable+"="+imports)
	}
	if p.l.cfg.Debugger != "" && p.sandbox == nil {
		env = append(env, "SNAKEPIT_WORKER_DEBUGGER="+p.l.cfg.Debugger)
		// By this file a worker at a breakpoint asks the others for the debugger's port.
		env = append(env, "SNAKEPIT_WORKER_DEBUGGER_CLAIM="+filepath.Join(p.l.cfg.Dir, "debugger-claim"))
	}
	return lastOfEach(append(env, p.l.spawner.environ()...))
}

// lastOfEach keeps the last value of each name. If a name stands twice, C and Python take its first
// value, so an inherited PYTHONPATH would hide the adapter's.
func lastOfEach(env []string) []string {
	seen := map[string]bool{}
	var out []string
	for _, kv := range slices.Backward(env) {
		key, _, _ := strings.Cut(kv, "=")
		if !seen[key] {
			seen[key] = true
			out = append(out, kv)
		}
	}
	slices.Reverse(out)
	return out
}

// threadLimits keeps the numeric libraries of many workers from starting as many
// threads as there are CPUs each. If threads is zero, the limit is 1; if it's negative, there is none. A variable that
// the operator has set, for the host or the adapter, stays as it is.
func threadLimits(env []string, threads int) []string {
	if threads < 0 {
		return nil
	}
	keys := []string{"OPENBLAS_NUM_THREADS", "OMP_NUM_THREADS", "MKL_NUM_THREADS", "NUMEXPR_NUM_THREADS", "VECLIB_MAXIMUM_THREADS"}
	if threads > 0 { // by default, onnxruntime and tokenizers keep all CPUs
		keys = append(keys, "ORT_INTRA_OP_NUM_THREADS", "RAYON_NUM_THREADS")
	}
	var out []string
	for _, key := range keys {
		if !slices.ContainsFunc(env, func(kv string) bool { return strings.HasPrefix(kv, key+"=") }) {
			out = append(out, key+"="+strconv.Itoa(cmp.Or(threads, defaults.BLASThreads)))
		}
	}
	return out
}

func reserved(key string) bool {
	prefixes := []string{"PLUGIN_", "SNAKEPIT_PLUGIN", "SNAKEPIT_WORKER_", "SNAKEPIT_PYTHON_RUNTIME_"}
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(key, p) })
}
