//go:build integration && linux

package integration_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/discover"
)

func (p *place) dataDir() string { return filepath.Join(p.dir, "state", "snakepit") }

func TestStopLetsRunningCallsFinish(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	s := p.serve(t, p.adapter(t, "upgrade.py"), "--set", "shutdown_timeout=10m", "--set", "call_timeout=10m")
	gate := filepath.Join(p.dir, "gate")
	called, stopped := make(chan outcome, 1), make(chan outcome, 1)
	go func() { called <- p.run(t, "call", "wait_for", "path="+gate) }()
	eventually(t, "the call doesn't run", func() bool {
		return exists(gate + ".waiting")
	})
	go func() { stopped <- p.run(t, "stop") }()
	eventually(t, "the host doesn't say that it stops", func() bool {
		r, err := discover.ReadRecord(p.dataDir())
		return err == nil && r.Stopping
	})
	// It would be the second signal, which cuts calls off.
	if o := p.run(t, "stop", "--timeout", "0.3"); o.code != 1 || !strings.Contains(o.stderr, "goes on stopping") {
		t.Errorf("a second stop: exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if o := <-called; o.code != 0 {
		t.Errorf("the running call: exit %d, %s", o.code, o.stderr)
	}
	if o := <-stopped; o.code != 0 || !strings.HasPrefix(o.stdout, "stopped pid=") {
		t.Errorf("stop: exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
	if err := s.cmd.Wait(); err != nil {
		t.Errorf("the host: %v, %s", err, s.stderr)
	}
	s.ended = true
	p.wantNothingLeft(t)
}

func TestStopByForceCutsCallsOff(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	s := p.serve(t, p.adapter(t, "upgrade.py"), "--set", "shutdown_timeout=10m", "--set", "stop_timeout=10m", "--instance", "one")
	never := filepath.Join(p.dir, "never")
	called := make(chan outcome, 1)
	go func() {
		called <- p.run(t, "call", "--instance", "one", "wait_for", "path="+never)
	}()
	eventually(t, "the call doesn't run", func() bool {
		return exists(never + ".waiting")
	})
	if o := p.run(t, "stop", "--force", "--instance", "one"); o.code != 0 {
		t.Errorf("stop: exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
	if o := <-called; o.code != 1 {
		t.Errorf("the call that was cut off: exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
	_ = s.cmd.Wait() // its exit code is 1: calls were cut off
	s.ended = true
	p.wantNothingLeft(t)
}

func TestStopLeavesAProgramWithAHostInItAlone(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	sp, err := embed.Start(t.Context(), embed.Config{
		Adapter: p.adapter(t, "upgrade.py"), DataDir: p.dataDir(), Serve: true, Set: []string{"python=" + program.Python(t)},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = sp.Close() }()
	o := p.run(t, "stop")
	if o.code != 1 || !strings.Contains(o.stderr, "the host runs inside another program") {
		t.Errorf("exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
	if o := p.run(t, "status"); o.code != 0 {
		t.Errorf("the host is gone: %s", o.stderr)
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
