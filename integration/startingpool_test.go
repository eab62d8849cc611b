//go:build integration && linux

package integration_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// beginToServe starts a host, and returns once its worker imports late.py.
func (p *place) beginToServe(t *testing.T, adapter, data string) *server {
	t.Helper()
	_ = os.Remove(filepath.Join(p.dir, "begun-import")) // An earlier host may have left it.
	args := append(knobs("python="+program.Python(t), "call_timeout=1s", "orphan_grace=1m"), "--adapter", adapter, "--workers", "1", "--data-dir", data)
	ctx, kill := context.WithCancel(context.WithoutCancel(t.Context()))
	t.Cleanup(kill)
	s := &server{cmd: p.command(ctx, append([]string{"serve"}, args...)...), kill: kill}
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.stop(t, syscall.SIGTERM) })
	p.awaitFile(t, "begun-import")
	return s
}

func TestWordsOfACallWaitForTheSchemaOfAPoolThatStarts(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, want := range map[string]string{"it starts": `"'1'"`, "it fails": "no model", "its host is killed": `"'1'"`} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			data, release := filepath.Join(p.dir, "data"), p.hold(t, "import")
			defer release()
			first := p.beginToServe(t, p.adapter(t, "late.py"), data)
			call := func(more ...string) string {
				got := p.run(t, append([]string{"call", "text", "v=1", "--data-dir", data, "-o", "json"}, more...)...)
				return got.stdout + got.stderr
			}
			eventually(t, "the host's call_timeout doesn't end the wait", func() bool { return strings.Contains(call(), "pool_starting") })
			var waiting sync.WaitGroup
			for _, flag := range []string{"--stream", "--timeout=1m", "--timeout=1m --id=a"} {
				waiting.Go(func() {
					if got := call(strings.Fields(flag)...); !strings.Contains(got, want) {
						t.Errorf("with %s the call gives %s, want %s", flag, got, want)
					}
				})
			}
			if got := call("--timeout=4s"); !strings.Contains(got, "pool_starting") {
				t.Errorf("the end of the call's own timeout gives %s", got)
			}
			switch name {
			case "its host is killed":
				first.stop(t, syscall.SIGKILL)
				p.beginToServe(t, filepath.Join(p.dir, "late.py"), data)
			case "it fails":
				if err := os.WriteFile(filepath.Join(p.dir, "fail-import"), nil, 0o600); err != nil {
					t.Error(err)
				}
			}
			release()
			waiting.Wait()
		})
	}
}
