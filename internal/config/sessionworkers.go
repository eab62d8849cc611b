package config

import (
	"runtime"
	"strings"
)

// builtinInterpreter is the adapter that runs callers' code.
const builtinInterpreter = "builtin:interpreter"

// judgeSessionWorkers derives what a pool with a worker for each session needs, and refuses what it can't have.
func (r *rules) judgeSessionWorkers(d *draft, key func(string) string) {
	s := &d.values
	if s.Adapter == builtinInterpreter {
		const on = true
		d.derive("worker_per_session", on, "adapter")
		d.derive("host_tools", []string{}, "adapter")
	}
	if !s.WorkerPerSession {
		r.judgeSharedWorkers(d, key)
		return
	}
	if runtime.GOOS == "linux" && !strings.HasPrefix(s.Adapter, "exec:") {
		d.derive("start", "fork", "worker_per_session")
	}
	for _, knob := range []string{"max_size", "prefetch"} {
		if d.isSet(knob) && d.table.named[knob].knob.get(s) != 0 {
			r.warn(d, key(knob), knob, "it means nothing with worker_per_session; max_session_workers bounds the pool")
		}
	}
}

// judgeSharedWorkers reports knobs that need worker_per_session.
func (r *rules) judgeSharedWorkers(d *draft, key func(string) string) {
	if d.values.Adapter == builtinInterpreter {
		r.fault(d, key, "worker_per_session", "%s needs this knob to be true: sessions that share a worker would share their variables", builtinInterpreter)
	}
	for _, knob := range []string{"max_session_workers", "max_session_workers_per_token"} {
		if d.isSet(knob) && d.origins[knob].Kind == FromFile && len(r.reader.pools) == 1 {
			r.warn(d, key(knob), knob, "it means nothing without worker_per_session")
		}
	}
}
