//go:build integration && linux

package integration_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// wantUncountedLoss fails the test unless the session has these entries, and is told that it may lack more.
func (d diarist) wantUncountedLoss(entries ...int) {
	d.t.Helper()
	if got := d.read(); !slices.Equal(got.Entries, entries) || got.Loss == nil || got.Loss.IsExact {
		d.t.Errorf("session %s has %v and the loss %+v, want %v and a loss that isn't exact", d.session, got.Entries, got.Loss, entries)
	}
}

// cutOff writes a backup without its last byte, and returns that file.
func cutOff(t *testing.T, file string) string {
	t.Helper()
	data, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file+".cut", data[:len(data)-1], 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file + ".cut"
}

func wantOutcome(t *testing.T, out outcome, code int, text string) {
	t.Helper()
	if out.code != code || !strings.Contains(out.stdout+out.stderr, text) {
		t.Errorf("exit %d, want %d and %q:\n%s%s", out.code, code, text, out.stdout, out.stderr)
	}
}

func TestBackupBringsMemoryBackIntoARunningOrStoppedHost(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	h := p.diaryHost(t, "pool_size=1", "session_durability=sync")
	data, file, plain := "--data-dir="+h.dataDir(), filepath.Join(p.dir, "backup"), filepath.Join(p.dir, "plain")
	ann, bob := h.session(t, "ann"), h.session(t, "bob")
	ann.do("add_with_state", map[string]any{"entry": 1})
	bob.add(2)
	wantOutcome(t, p.run(t, "cluster", "backup", data, file), 0, "with_memory=2")
	wantOutcome(t, p.run(t, "cluster", "backup", data, plain, "--memory=false"), 0, "isn't in this backup: 2")
	ann.do("add_with_state", map[string]any{"entry": 3})
	p.must(t, "sessions", "close", data, "bob")

	wantOutcome(t, p.run(t, "sessions", "restore", data, cutOff(t, file), "--replace"), 1, "is damaged")
	wantOutcome(t, p.run(t, "sessions", "restore", data, file), 0, "sessions=1 kept=1")
	ann.want(1, 3)
	bob.want(2)
	p.must(t, "sessions", "restore", data, file, "ann", "--replace")
	ann.add(4)
	ann.want(1, 4)
	wantOutcome(t, p.run(t, "sessions", "restore", data, plain, "bob", "--replace"), 0, "is empty: 1")
	bob.wantUncountedLoss()

	h.stop(t, syscall.SIGTERM)
	before := storedFiles(h.dataDir())
	wantOutcome(t, p.run(t, "cluster", "restore", data, cutOff(t, file)), 1, "is damaged")
	if after := storedFiles(h.dataDir()); !slices.Equal(before, after) {
		t.Errorf("a refused restore has changed %v into %v", before, after)
	}
	wantOutcome(t, p.run(t, "cluster", "restore", data, file), 0, "memory.old-1")
	h.start(t)
	h.session(t, "ann").want(1)
	h.session(t, "bob").want(2)
}

func TestScheduledBackupHasTheLastCheckpointAndSaysWhatItLacks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	dir := filepath.Join(p.dir, "backups")
	h := &diaryHost{place: p}
	set := knobs("pool_size=1", "session_durability=async", "checkpoint_interval=1h", "backup_dir="+dir, "backup_interval=1s")
	h.server = p.serve(t, p.adapter(t, "diary.py"), append(set, "--data-dir", h.dataDir(), "-o", "json")...)
	o := observe(t, h.server)
	h.client = o.Client
	data := "--data-dir=" + h.dataDir()
	h.session(t, "awake").add(1)
	h.session(t, "asleep").add(2)
	h.session(t, "damaged").do("fill", map[string]any{"size": 300_000})
	if err := h.client.Reload(t.Context(), "", nil); err != nil { // It takes the only checkpoints.
		t.Fatal(err)
	}
	h.session(t, "awake").add(3)
	good := filepath.Join(p.dir, "backup")
	p.must(t, "cluster", "backup", data, good)
	for _, file := range storedFiles(h.dataDir()) {
		if st, err := os.Stat(file); err == nil && st.Size() == 300_000 {
			if err := os.WriteFile(file, make([]byte, st.Size()), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	wantOutcome(t, p.run(t, "cluster", "backup", data, good), 1, `backup.partial, but lacks the memory of 1 of 3 sessions: session "damaged"`)
	eventually(t, "the status doesn't name the session", func() bool { return strings.Contains(p.must(t, "status", data), `session "damaged"`) })
	if _, page := o.get(t, "/metrics"); !strings.Contains(page, "\nsnakepit_backup_failing 1") {
		t.Error("the metrics don't say that the backup has failed")
	}
	files := func() []string { all, _ := filepath.Glob(filepath.Join(dir, "*.backup.partial")); return all }
	count := len(files())
	eventually(t, "no further backup is written", func() bool { return len(files()) > count })

	wantOutcome(t, p.run(t, "sessions", "restore", data, files()[count], "--replace"), 0, "is empty: 1")
	h.session(t, "asleep").want(2)
	h.session(t, "awake").wantUncountedLoss(1)
	h.session(t, "damaged").wantUncountedLoss()
	if out := p.must(t, "sessions", "restore", data, good, "damaged", "--replace"); strings.Contains(out, "is empty") {
		t.Errorf("the partial backup has replaced the complete one: %s", out)
	}
}

func TestClusterBacksUpAndRestoresMemoryBesideCalls(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	var nodes []*member
	var clients []*client.Client
	for _, name := range []string{"n1", "n2", "n3"} {
		at := seat{address: program.FreeAddress(t), machine: name, adapter: p.adapter(t, "diary.py"), more: []string{"--set", "session_durability=sync", "--set", "timing=wan"}}
		nodes = append(nodes, p.memberOn(t, name, at, nodes[:min(1, len(nodes))]...))
		c, err := client.Dial(t.Context(), nodes[len(nodes)-1].Address, asOperator(t, nodes[len(nodes)-1].Address)...)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		clients = append(clients, c)
	}
	p.awaitThreeVoters(t)
	idle, busy := diarist{t: t, client: clients[0], session: "idle"}, diarist{t: t, client: clients[1], session: "busy"}
	idle.add(7)
	busy.add(0)

	// Each checkpoint is on two nodes, so some backups must fetch it.
	backups := make([]bytes.Buffer, len(clients))
	var stop atomic.Bool
	var load sync.WaitGroup
	load.Go(func() {
		for entry := 1; !stop.Load(); entry++ {
			if err := busy.try("add", map[string]any{"entry": entry}); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for i, c := range clients {
		if memory, err := c.BackupWith(t.Context(), &backups[i], &snakepitv1.ClusterBackupRequest{Memory: true}); err != nil || memory.GetIncluded() != 2 {
			t.Errorf("the backup of node %d: %v, %v", i+1, memory, err)
		}
	}
	stop.Store(true)
	load.Wait()
	all := busy.read().Entries

	for i, c := range clients {
		idle.add(8)
		if counts, err := c.RestoreSessions(t.Context(), &backups[i], client.RestoreOptions{Replace: true}); err != nil || counts.GetWithoutMemory() > 0 {
			t.Fatalf("the restore on node %d: %v, %v", i+1, counts, err)
		}
		idle.want(7)
		if got := busy.read(); len(got.Entries) == 0 || !slices.Equal(got.Entries, all[:len(got.Entries)]) || got.Loss != nil {
			t.Errorf("the backup of node %d has %v of %v, and the loss %+v", i+1, got.Entries, all, got.Loss)
		}
	}
}

func TestLargeBackupPassesThroughTheHostWithoutFillingItsMemory(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const size = 384 << 20
	p := newPlace(t)
	h := p.diaryHost(t, "pool_size=1", "session_durability=sync")
	data, file := "--data-dir="+h.dataDir(), filepath.Join(p.dir, "backup")
	h.session(t, "ann").add(1)
	h.session(t, "ann", snakepit.Timeout(5*time.Minute)).do("fill", map[string]any{"size": size})
	p.must(t, "sessions", "copy", data, "ann", "copy")
	before := peakMemory(t, h.cmd.Process.Pid)

	p.must(t, "cluster", "backup", data, file, "--memory")
	if st, err := os.Stat(file); err != nil || st.Size() < size || st.Size() > size+size/100 {
		t.Fatalf("the backup of two sessions that share %d bytes: %+v, %v", size, st, err)
	}
	p.must(t, "sessions", "close", data, "ann")
	p.must(t, "sessions", "close", data, "copy")
	eventually(t, "files of closed sessions stay", func() bool { return len(storedFiles(h.dataDir())) == 0 })
	p.must(t, "sessions", "restore", data, file, "copy")
	if growth := peakMemory(t, h.cmd.Process.Pid) - before; growth > size/2 {
		t.Errorf("the host's memory has grown by %d MiB", growth>>20)
	}
	h.session(t, "copy").want(1)
}

// peakMemory returns the most bytes that a process has had resident.
func peakMemory(t *testing.T, pid int) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, line, _ := strings.Cut(string(status), "VmHWM:")
	var kibibytes int
	if _, scanErr := fmt.Sscan(line, &kibibytes); err != nil || scanErr != nil {
		t.Fatal(err, scanErr)
	}
	return kibibytes << 10
}
