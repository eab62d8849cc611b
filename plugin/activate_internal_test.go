//go:build unix

package plugin

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
)

func TestWorkerIsInTheEnvironmentOfItsInterpreter(t *testing.T) {
	t.Parallel()
	type variables = map[string]string // "" stands for a variable that isn't set
	hosts := []string{"PATH=/other/bin:/bin", "VIRTUAL_ENV=/other"}
	unchanged := variables{"PATH": "/other/bin:/bin", "VIRTUAL_ENV": "/other"}
	for name, c := range map[string]struct {
		marker, adapter string
		inherited, knob []string
		want            variables
	}{
		"venv":           {marker: "pyvenv.cfg", inherited: hosts, want: variables{"PATH": "$DIR/bin:/other/bin:/bin", "VIRTUAL_ENV": "$DIR"}},
		"active already": {marker: "pyvenv.cfg", inherited: []string{"PATH=$DIR/bin:/bin"}, want: variables{"PATH": "$DIR/bin:/bin"}},
		"no PATH":        {marker: "pyvenv.cfg", want: variables{"PATH": "$DIR/bin:/bin:/usr/bin"}},
		"conda":          {marker: "conda-meta", inherited: hosts, want: variables{"PATH": "$DIR/bin:/other/bin:/bin", "VIRTUAL_ENV": "", "CONDA_PREFIX": "$DIR"}},
		"the knob env":   {marker: "pyvenv.cfg", inherited: hosts, knob: []string{"PATH=/mine", "VIRTUAL_ENV=/my"}, want: variables{"PATH": "/mine", "VIRTUAL_ENV": "/my"}},
		"no environment": {marker: "README", inherited: hosts, want: unchanged},
		"exec adapter":   {marker: "pyvenv.cfg", adapter: "exec:python worker.py", inherited: hosts, want: unchanged},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, c.marker), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		expand := func(text string) string { return os.Expand(text, func(string) string { return dir }) }
		var inherited []string
		for _, kv := range c.inherited {
			inherited = append(inherited, expand(kv))
		}
		cmd := driver.Command{Path: filepath.Join(dir, "bin", "python"), Adapter: c.adapter, Env: c.knob}
		env := environ(inherited, "", driver.Spec{Command: cmd})
		for key, want := range c.want {
			if got := valueOf(env, key); got != expand(want) {
				t.Errorf("%s: %s is %q, want %q", name, key, got, expand(want))
			}
		}
	}
}
