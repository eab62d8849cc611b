package config_test

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/config"
)

func TestSandboxIsTurnedOnAndOffInEachSpelling(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has a sandbox")
	}
	const plain, interpreter = "adapter: a.py\n", "adapter: builtin:interpreter\n"
	for name, c := range map[string]struct {
		yaml, flag, variable string
		on                   bool
		read                 []string
	}{
		"by default":             {yaml: plain},
		"true":                   {yaml: plain + "sandbox: true", on: true},
		"an empty map":           {yaml: plain + "sandbox: {}", on: true},
		"a map":                  {yaml: plain + "sandbox: {read: [/a, /b]}", on: true, read: []string{"/a", "/b"}},
		"a pool's map":           {yaml: "sandbox: off\npools: {p: {adapter: a.py, sandbox: {}}}", on: true},
		"a flag":                 {yaml: plain, flag: "sandbox.read=/a", on: true, read: []string{"/a"}},
		"a pool's flag":          {yaml: "pools: {p: {adapter: a.py}}", flag: "pools.p.sandbox.read=/a", on: true, read: []string{"/a"}},
		"a variable":             {yaml: plain, variable: "SNAKEPIT_SANDBOX_READ=/a", on: true, read: []string{"/a"}},
		"off above a map":        {yaml: plain + "sandbox: {}", flag: "sandbox=off"},
		"the interpreter":        {yaml: interpreter, on: true},
		"the interpreter is off": {yaml: interpreter + "sandbox: off"},
	} {
		src := config.Sources{File: "s.yaml", YAML: []byte(c.yaml), Environ: []string{c.variable}}
		if c.flag != "" {
			src.Flags = []config.Flag{{Name: "--set", Pair: c.flag}}
		}
		loaded, err := config.Load(src)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		s := loaded.Pools[0].Settings
		if s.Sandbox != c.on || !slices.Equal(s.SandboxRead, c.read) {
			t.Errorf("%s: sandbox is %t and reads %q", name, s.Sandbox, s.SandboxRead)
		}
		isLimited := s.LimitMemory == 4<<30 && s.LimitProcesses == 512 && s.LimitOpenFiles == 1024
		if isLimited != c.on || c.on && len(s.HostTools) > 0 {
			t.Errorf("%s: limit_memory is %d, and host_tools %q", name, s.LimitMemory, s.HostTools)
		}
	}
}

func TestSandboxThatCannotBeIsRefusedUnlessItIsOff(t *testing.T) {
	t.Parallel()
	for _, pool := range []string{"adapter: exec:worker\n", "adapter: a.py\ngpus_per_worker: 1\n"} {
		_, err := config.Load(config.Sources{File: "s.yaml", YAML: []byte(pool + "sandbox: {}")})
		if err == nil || !strings.Contains(err.Error(), "sandbox: off") {
			t.Errorf("%q: got %v", pool, err)
		}
		if _, err := config.Load(config.Sources{File: "s.yaml", YAML: []byte(pool + "sandbox: off")}); err != nil {
			t.Errorf("%q: %v", pool, err)
		}
	}
}
