//go:build unix

package assembly_test

import (
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/host/client"
)

// configOf is the configuration of a host with one worker that runs source.
func configOf(t *testing.T, source string, set ...string) assembly.Config {
	t.Helper()
	return assembly.Config{Adapter: write(t, source), Workers: 1, Set: append([]string{"python=" + interpreter(t)}, set...)}
}

// doorsTo starts such a host, and returns it and a client of it.
func doorsTo(t *testing.T, source string, set ...string) map[string]snakepit.Caller {
	t.Helper()
	cfg := configOf(t, source, set...)
	cfg.Serve = true
	sp := start(t, cfg)
	c, err := client.Dial(t.Context(), sp.Socket())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return map[string]snakepit.Caller{"embed": sp, "client": c}
}

// resultOf is the result of a call that must succeed.
func resultOf[T any](t *testing.T, sp snakepit.Caller, tool string, in any, options ...snakepit.CallOption) T {
	t.Helper()
	var out T
	if err := sp.Call(t.Context(), tool, in, &out, options...); err != nil {
		t.Fatalf("%s(%+v): %v", tool, in, err)
	}
	return out
}
