//go:build integration && linux

package integration_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestHostThatLosesItsLogKeepsItsCheckpointsAside(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newPlace(t).diaryHost(t, "pool_size=1", "session_durability=sync")
	h.session(t, "ann").add(1)
	h.stop(t, syscall.SIGTERM)
	before, registry := storedFiles(h.dataDir()), filepath.Join(h.dataDir(), "registry")
	if err := errors.Join(os.Truncate(filepath.Join(registry, "raft.db"), 5000), os.Remove(filepath.Join(registry, "raft.tail"))); err != nil || len(before) == 0 {
		t.Fatal(err, before)
	}
	h.place.must(t, "cluster", "recover", "--yes", "--data-dir", h.dataDir())
	h.start(t)
	for _, file := range before {
		kept := filepath.Join(h.dataDir(), "memory.torn-1", strings.TrimPrefix(file, filepath.Join(h.dataDir(), "memory")))
		if _, err := os.Stat(kept); err != nil {
			t.Error(err)
		}
	}
	h.stop(t, syscall.SIGTERM)
	h.start(t)
	if kept, _ := filepath.Glob(filepath.Join(h.dataDir(), "memory.*")); len(kept) != 1 {
		t.Errorf("after a start with a whole log: %v", kept)
	}
}

func TestNodeThatJoinsARecoveredClusterBringsItsCheckpoints(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	nodes := p.diaryCluster(t, "session_durability=sync", "orphan_grace=0")
	before := diaristOn(t, nodes[0], "ann")
	before.add(1, 2)
	killWorker(t, before.read().PID)
	holder := "n2"
	if len(storedFiles(filepath.Join(p.dir, holder))) == 0 {
		holder = "n3"
	}
	for _, node := range nodes {
		node.stop(t, syscall.SIGKILL)
	}
	fresh := filepath.Join(p.dir, "n4")
	if err := os.Mkdir(fresh, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(filepath.Join(p.dir, holder, "memory"), filepath.Join(fresh, "memory")); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(filepath.Join(p.dir, "n1", "memory")); err != nil {
		t.Fatal(err)
	}
	p.must(t, "cluster", "recover", "--data-dir", filepath.Join(p.dir, "n1"), "--yes")
	at := seat{address: program.FreeAddress(t), machine: "n1", adapter: filepath.Join(p.dir, "diary.py")}
	first := p.memberOn(t, "n1", at)
	ann := diaristOn(t, first, "ann")
	if err := ann.try("read", nil); err == nil {
		t.Fatal("a session without its checkpoint has answered")
	}
	shows := func(text string) func() bool {
		return func() bool {
			return strings.Contains(p.must(t, "sessions", "show", "ann", "--host", first.Address), text)
		}
	}
	eventually(t, "the status doesn't show the loss", shows("no node that is up has the checkpoint"))
	at.address, at.machine = program.FreeAddress(t), "n4"
	at.more = []string{"--join-token", strings.TrimSpace(p.must(t, "cluster", "token", "--host", first.Address))}
	p.memberOn(t, "n4", at, first)
	eventually(t, "the session doesn't get its memory", func() bool { return ann.try("read", nil) == nil })
	eventually(t, "the checkpoint gets no second copy", shows("2, on "))
	if got := ann.read().Entries; len(got) != 2 {
		t.Errorf("the session has %v", got)
	}
}

func TestWorkerFreesTheGlobalsThatACallGivesUp(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	for _, start := range []string{"exec", "fork"} {
		out := p.call(t, p.adapter(t, "freeing.py"), "unload", "--set", "start="+start, "-o", "json")
		if freed := decode[[]bool](t, out.stdout); !slices.Equal(freed, []bool{true, true}) {
			t.Errorf("with %s, the object and the closure are freed: %v", start, freed)
		}
	}
}

func TestFirstCallThatEndsWhileItAsksForTheMemoryIsNoLoss(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newPlace(t).diaryHost(t, "pool_size=1")
	h.session(t, "warm").add(1)
	for i := range 100 {
		id, timeout := fmt.Sprint("s", i), time.Millisecond+time.Duration(i)*200*time.Microsecond
		_ = h.session(t, id, snakepit.Timeout(timeout)).try("read", nil) // Some of these end during each step.
	}
	for i := range 100 {
		h.session(t, fmt.Sprint("s", i)).want()
	}
}
