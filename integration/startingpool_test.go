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
)

func TestWordsOfACallWaitForTheSchemaOfAPoolThatStarts(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"it starts": `"'1'"`, "it fails": "no model"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			data, release := filepath.Join(p.dir, "data"), p.hold(t, "import")
			defer release()
			host := p.command(context.WithoutCancel(t.Context()), "serve", "--adapter", p.adapter(t, "late.py"), "--workers", "1",
				"--data-dir", data, "--set", "python="+program.Python(t), "--set", "call_timeout=1s")
			if err := host.Start(); err != nil {
				t.Fatal(err)
			}
			defer (&server{cmd: host, kill: func() { _ = host.Process.Kill() }}).stop(t, syscall.SIGTERM)
			p.awaitFile(t, "begun-import")
			call := func(more ...string) string {
				got := p.run(t, append([]string{"call", "text", "v=1", "--data-dir", data, "-o", "json"}, more...)...)
				return got.stdout + got.stderr
			}
			eventually(t, "the host's call_timeout doesn't end the wait", func() bool { return strings.Contains(call(), "pool_starting") })
			var waiting sync.WaitGroup
			for _, flag := range []string{"--stream", "--timeout=1m"} {
				waiting.Go(func() {
					if got := call(flag); !strings.Contains(got, want) {
						t.Errorf("with %s the call gives %s, want %s", flag, got, want)
					}
				})
			}
			if got := call("--timeout=2s"); !strings.Contains(got, "pool_starting") {
				t.Errorf("the end of the call's own timeout gives %s", got)
			}
			if name == "it fails" {
				if err := os.WriteFile(filepath.Join(p.dir, "fail-import"), nil, 0o600); err != nil {
					t.Error(err)
				}
			}
			release()
			waiting.Wait()
		})
	}
}
