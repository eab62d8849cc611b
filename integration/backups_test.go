//go:build integration && linux

package integration_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestSessionsAreRestoredWhileTheirHostsGoOn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, start := range map[string]func(*testing.T, *place) (owner, asked string){
		"one host": func(t *testing.T, p *place) (string, string) {
			t.Helper()
			s := p.serve(t, p.adapter(t, "node.py"), "--workers", "1", "-o", "json")
			socket := decode[readyLine](t, s.ready).Socket
			return socket, socket
		},
		"a cluster": func(t *testing.T, p *place) (string, string) {
			t.Helper()
			first := p.member(t, "n1")
			return first.Address, p.member(t, "n2", first).Address
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			owner, asked := start(t, p)
			restoreBesideCalls(t, p, owner, asked)
			replaceUnderLoad(t, owner)
		})
	}
}

func restoreBesideCalls(t *testing.T, p *place, owner, asked string) {
	t.Helper()
	file := filepath.Join(p.dir, "backup")
	restore := func(want string, args ...string) {
		t.Helper()
		if got := p.must(t, append([]string{"sessions", "restore", "--host", asked, file}, args...)...); got != want+"\n" {
			t.Errorf("restore %v: %q, want %q", args, got, want)
		}
	}
	want := func(session string, isRestored bool, words ...string) {
		t.Helper()
		if got := p.on(t, asked, session, "read"); !slices.Equal(got.State, words) || !slices.Equal(got.Memory, words) || got.Restored != isRestored {
			t.Errorf("session %s: %+v, want the words %v in the state and from the hooks, and restored: %t", session, got, words, isRestored)
		}
	}
	for _, session := range []string{"closed", "changed"} {
		p.on(t, owner, session, "note", "word=a")
	}
	p.must(t, "cluster", "backup", "--host", asked, file)
	p.must(t, "sessions", "close", "--host", asked, "closed")
	p.on(t, owner, "changed", "note", "word=b")
	p.on(t, owner, "later", "note", "word=c")

	restore("restored sessions=1 kept=1")
	want("closed", true, "a")
	want("changed", false, "a", "b")
	restore("restored sessions=1 kept=0", "changed", "--replace")
	want("changed", true, "a")
	want("later", false, "c")

	ticks, ticking := filepath.Join(p.dir, "ticks"), make(chan outcome, 1)
	go func() { ticking <- p.run(t, "call", "--host", owner, "--session", "changed", "tick", "path="+ticks) }()
	eventually(t, "a call runs", func() bool { _, err := os.Stat(ticks); return err == nil })
	restore("restored sessions=2 kept=0", "--replace")
	if out := <-ticking; out.code != 1 || strings.Contains(out.stderr, "deadline") {
		t.Errorf("the call that ran: %d %s", out.code, out.stderr)
	}
	if got := p.on(t, asked, "changed", "note", "word=d"); !slices.Equal(got.State, []string{"a", "d"}) {
		t.Errorf("after it: %+v", got)
	}
	if out := p.runWithInput(t, strings.Repeat("text\n", 1<<20), "sessions", "restore", "--host", asked, "-"); out.code == 0 || !strings.Contains(out.stderr, "isn't a backup") {
		t.Errorf("another file: %d %s", out.code, out.stderr)
	}
}

// replaceUnderLoad replaces a session while it's called without a break. Those calls may fail, but
// the session must take writes afterwards.
func replaceUnderLoad(t *testing.T, host string) {
	t.Helper()
	c, err := client.Dial(t.Context(), host, asOperator(t, host)...)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	note := func() error {
		return c.Call(t.Context(), "note", map[string]string{"word": "x"}, nil, snakepit.Session("busy"))
	}
	var backup bytes.Buffer
	if err := errors.Join(note(), c.Backup(t.Context(), &backup)); err != nil {
		t.Fatal(err)
	}
	for range 6 { // more than the breaker's threshold
		var stop atomic.Bool
		var load sync.WaitGroup
		for range 3 {
			load.Go(func() {
				for !stop.Load() {
					_ = note()
				}
			})
		}
		for range 3 {
			if _, err := c.RestoreSessions(t.Context(), bytes.NewReader(backup.Bytes()), client.RestoreOptions{Sessions: []string{"busy"}, Replace: true}); err != nil {
				t.Error(err)
			}
		}
		stop.Store(true)
		load.Wait()
		eventually(t, "the session takes a write", func() bool { return note() == nil })
	}
}

func TestScheduledBackupsWarnWhileTheyFailAndCanBeRestored(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	dir, data := filepath.Join(p.dir, "backups"), "--data-dir="+filepath.Join(p.dir, "first")
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s := p.serve(t, p.adapter(t, "node.py"), "--workers", "1", data, "--set", "backup_dir="+dir, "--set", "backup_interval=1s", "--set", "backup_keep=1")
	warns := func() bool { return strings.Contains(p.must(t, "status", data), "backup_dir") }
	p.must(t, "call", data, "note", "word=a", "--session", "s")
	eventually(t, "the status warns of the file in the folder's place", warns)
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the warning is gone", func() bool { return !warns() })
	s.stop(t, syscall.SIGTERM)
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	if len(files) != 1 {
		t.Fatalf("backups: %v", files)
	}
	if out := p.must(t, "cluster", "restore", files[0], "--data-dir", filepath.Join(p.dir, "second")); !strings.Contains(out, "sessions=1") {
		t.Errorf("restore: %s", out)
	}
}
