//go:build integration && linux

package promises_test

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// session is what the host lists of its only session.
func (h *host) session(t *testing.T) *snakepitv1.SessionStatus {
	t.Helper()
	all, err := h.Sessions(t.Context(), "")
	if err != nil || len(all) != 1 {
		t.Fatalf("the sessions are %v, %v; want one", all, err)
	}
	return all[0]
}

// killWorker returns once the host has another worker in its place.
func (h *host) killWorker(t *testing.T, pid int) {
	t.Helper()
	worker := watch(t, pid)
	defer worker.Close()
	worker.Signal(syscall.SIGKILL)
	eventually(t, "another worker has its place", func() bool {
		all, err := h.Workers(t.Context(), "")
		return err == nil && len(all) == 1 && all[0].GetPid() != 0 && int(all[0].GetPid()) != pid
	})
}

func TestSessionKeepsItsObjectsWhenItsWorkerDies(t *testing.T) {
	t.Parallel()
	t.Run("each answered call", func(t *testing.T) {
		t.Parallel()
		h := newMachine(t).serve(t)
		note(t, h, "ann", "a")
		h.killWorker(t, note(t, h, "ann", "b").PID)
		note(t, h, "ann", "c").want(t, "a", "b", "c")
	})
	t.Run("the last checkpoint with async", func(t *testing.T) {
		t.Parallel()
		h := newMachine(t).serve(t, "session_durability=async", "checkpoint_interval=100ms")
		worker := note(t, h, "ann", "a").PID
		eventually(t, "there is a checkpoint", func() bool { return h.session(t).GetMemory().GetSize() > 0 })
		h.killWorker(t, worker)
		note(t, h, "ann", "b").want(t, "a", "b")
	})
}

func TestSessionSleepsOnDiskWhileNobodyCalls(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	h := m.serve(t, "sleep_after=100ms", "orphan_grace=0")
	isAsleep := func() bool { return h.session(t).GetMemory().GetAsleep() }
	note(t, h, "ann", "a")
	eventually(t, "the session sleeps", isAsleep)
	note(t, h, "ann", "b").want(t, "a", "b")
	eventually(t, "the session sleeps again", isAsleep)

	h.kill(t)
	m.wantNoProcess(t) // Only the disk has the session now.
	note(t, m.serve(t), "ann").want(t, "a", "b")
}

func TestSessionKeepsItsObjectsWhenItsMachineIsLost(t *testing.T) {
	t.Parallel()
	t.Run("each answered call", func(t *testing.T) {
		t.Parallel()
		nodes := newCluster(t)
		owner, other := nodes[2], nodes[0]
		note(t, owner, "ann", "a")
		owner.takeSession(t)
		note(t, other, "ann", "b")

		owner.lose(t)
		other.awaitNewOwner(t, owner)
		note(t, other, "ann", "c").want(t, "a", "b", "c")
	})
	t.Run("the last checkpoint with async", func(t *testing.T) {
		t.Parallel()
		nodes := newCluster(t, "session_durability=async", "checkpoint_interval=100ms")
		owner, other := nodes[2], nodes[0]
		note(t, owner, "ann", "a")
		owner.takeSession(t)
		long := strings.Repeat("b", 10_000) // The size tells its checkpoint from the earlier ones.
		note(t, other, "ann", long)
		eventually(t, "a second node has the checkpoint", func() bool {
			memory := owner.session(t).GetMemory()
			return memory.GetSize() > uint64(len(long)) && len(memory.GetNodes()) > 1
		})

		owner.lose(t)
		other.awaitNewOwner(t, owner)
		note(t, other, "ann", "c").want(t, "a", long, "c")
	})
}

func TestIdleSessionIsDeletedWithATTL(t *testing.T) {
	t.Parallel()
	h := newMachine(t).serve(t, "session_ttl=300ms")
	note(t, h, "ann", "a")
	eventually(t, "the session is gone", func() bool {
		all, err := h.Sessions(t.Context(), "")
		return err == nil && len(all) == 0
	})
	note(t, h, "ann", "b").want(t, "b")
}

func TestBackupBringsSessionsBackOnAnotherMachine(t *testing.T) {
	t.Parallel()
	backup := filepath.Join(t.TempDir(), "backup")
	h := newMachine(t).serve(t, "cgroups=off")
	note(t, h, "ann", "a")
	h.snakepit(t, "cluster", "backup", backup, "--memory")
	note(t, h, "ann", "after the backup")
	h.lose(t)

	other := newMachine(t).serve(t)
	other.snakepit(t, "sessions", "restore", backup)
	note(t, other, "ann", "b").want(t, "a", "b")
}
