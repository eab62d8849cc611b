//go:build integration && linux

package integration_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
)

// doorsAt is a port of a host that the test has chosen.
func (p *place) doorsAt(address string) doors {
	d := doors{place: p}
	d.URL = "http://" + address
	return d
}

func TestNodeThatWaitsToJoinIsLiveAndNotReady(t *testing.T) {
	t.Parallel()
	p, address := newPlace(t), program.FreeAddress(t)
	first := p.member(t, "n1")
	token := strings.TrimSpace(p.must(t, "cluster", "token", "--host", first.Address))
	first.stop(t, syscall.SIGTERM)
	cmd := p.command(t.Context(), "serve", p.adapter(t, "shapes.py"), "--set", "python="+program.Python(t), "--set", "health_listen="+address,
		"--cluster-listen", program.FreeAddress(t), "--join", first.Address, "--join-token", token)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer (&server{cmd: cmd, kill: func() { _ = cmd.Process.Kill() }}).stop(t, syscall.SIGTERM)
	d := p.doorsAt(address)
	eventually(t, "the node is live", func() bool { return strings.HasPrefix(d.ask(t.Context(), "", "GET /livez"), "200") })
	d.want(t, "", "GET /readyz", "", "503…starting")
	d.want(t, "", "GET /readyz/pools", "", "503…starting")
	d.want(t, "", "GET /metrics", "", "404…health_metrics")
	eventually(t, "status says that the node waits", func() bool { return strings.Contains(p.run(t, "status").stderr, "waits for its cluster") })
	if got := p.run(t, "status", "--wait", "300ms").stderr; !strings.Contains(got, "its log says what it waits for") {
		t.Errorf("status --wait says %q", got)
	}
	if out := p.must(t, "stop"); !strings.HasPrefix(out, "stopped pid=") {
		t.Errorf("stop: %s", out)
	}
}

func TestHealthPortAnswersEveryProbeDuringUpgrades(t *testing.T) {
	t.Parallel()
	p, address := newPlace(t), program.FreeAddress(t)
	s := p.serve(t, p.adapter(t, "shapes.py"), "--workers", "1", "-o", "json",
		"--set", "health_listen="+address, "--set", "health_metrics=true", "--set", "socket="+filepath.Join(p.dir, "shared.sock"))
	d := p.doorsAt(address)
	var upgraded atomic.Bool
	var probing sync.WaitGroup
	defer probing.Wait()
	probing.Go(func() {
		for !upgraded.Load() && !t.Failed() {
			d.want(t, "", "GET /livez", "", "200")
		}
	})
	var last readyLine
	for range 2 {
		p.must(t, "upgrade")
		last = s.nextReady(t)
	}
	upgraded.Store(true)
	probing.Wait()
	d.want(t, "", "GET /readyz", "", "200")
	d.want(t, "", "GET /readyz/pools/other", "", "404")
	d.want(t, "", "GET /metrics", "", "200…snakepit_")
	d.want(t, "", "GET /v1/status", "", "404")
	p.stopHost(t, last.PID)
}

func TestConfigCheckRefusesPlainHTTPThatServeWouldRefuse(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	if err := os.WriteFile(filepath.Join(p.dir, "a.yaml"), []byte("http_listen: 0.0.0.0:8080\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if o := p.run(t, "config", "check", "a.yaml"); o.code == 0 || o.stdout != "" || !strings.Contains(o.stderr, "http_plain") {
		t.Errorf("without http_plain: %+v", o)
	}
	if o := p.run(t, "config", "check", "a.yaml", "--set", "http_plain=true"); o.stderr != "" || !strings.Contains(o.stdout, "is fine") {
		t.Errorf("with http_plain: %+v", o)
	}
}
