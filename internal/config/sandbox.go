package config

import (
	"runtime"
	"strings"
)

// sandboxKnob is a knob, and the group of the knobs whose names begin with it.
const sandboxKnob = "sandbox"

// The limits of a pool with a sandbox, unless they are set.
const (
	sandboxMemory    int64 = 4 << 30
	sandboxProcesses       = 512 // libraries start a thread for each CPU
	sandboxOpenFiles       = 1024
)

// judgeSandbox derives what a pool with a sandbox needs, and refuses what it can't have.
func (r *rules) judgeSandbox(d *draft, key func(string) string) {
	const on = true
	s := &d.values
	if s.Adapter == builtinInterpreter {
		d.derive(sandboxKnob, on, "adapter")
	}
	for _, k := range d.table.knobs {
		if strings.HasPrefix(k.Name, sandboxKnob+"_") && d.isSet(k.Name) {
			d.derive(sandboxKnob, on, k.Name)
		}
	}
	if !s.Sandbox {
		return
	}
	d.derive("host_tools", []string{}, sandboxKnob)
	d.derive("limit_memory", sandboxMemory, sandboxKnob)
	d.derive("limit_processes", sandboxProcesses, sandboxKnob)
	d.derive("limit_open_files", sandboxOpenFiles, sandboxKnob)
	if why := whyNoSandbox(s, runtime.GOOS); why != "" {
		r.fault(d, key, sandboxKnob, "%s; with `sandbox: off` the pool runs unconfined", why)
	}
	if len(s.SandboxPreload) > 0 && s.Start != "fork" {
		r.warn(d, key("sandbox_preload"), "sandbox_preload", "it means nothing without start: fork")
	}
}

// whyNoSandbox says why a pool can't have a sandbox on a system. It returns "" if the pool can.
func whyNoSandbox(s *Settings, system string) string {
	switch {
	case system != "linux":
		return "the sandbox needs Linux"
	case strings.HasPrefix(s.Adapter, execPrefix):
		return "only a Python adapter can be confined"
	case s.GPUsPerWorker > 0:
		return "code in the sandbox can't open a GPU, and gpus_per_worker is set"
	}
	return ""
}
