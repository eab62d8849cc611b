//go:build integration && linux

package interpreter_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// wantOnlyCrashUndone checks that a crash undoes its own cell, and not the one before.
func (h *host) wantOnlyCrashUndone(id string) {
	h.tb.Helper()
	h.run(id, "import os; g = (n for n in [1]); x = 7")
	if got := h.crash(id, "x = 8; os._exit(1)"); got.State != interpreter.RolledBack || len(got.NotKept) > 0 {
		h.tb.Errorf("%s: the crash: %+v", id, got)
	}
	h.wantTrue(id, "x == 7 and next(g) == 1")
}

func TestDescriptorsThatACellParksInASocketCostNoSessionItsRollback(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	// Linux counts them for the whole user. With this limit they stay too few to disturb other tests.
	h := newHost(t, "limit_open_files=64")
	parked := h.crash("ann", "import socket; pair = socket.socketpair()\nfor _ in range(4): socket.send_fds(pair[0], [b'x'], [0] * 50)")
	if !strings.Contains(parked.Error.Message, "Too many references") {
		t.Fatalf("the cell that parks descriptors: %v", parked.Error)
	}
	h.wantOnlyCrashUndone("bob")
	h.wantOnlyCrashUndone("ann")
}

func TestCellThatTakesAllProcessesLeavesRoomForStandbyAndCheckpoint(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "limit_processes=30", "session_durability=sync")
	if h.run("ann", "import os; os.getppid()").Value != "1" {
		t.Skip("without namespaces no fork fails at limit_processes")
	}
	full := h.crash("ann", "from subprocess import Popen\nfor _ in range(50): Popen(['sleep', '600'])")
	if full.Error.Type != "BlockingIOError" || full.State != interpreter.Kept || full.Cell != 2 {
		t.Fatalf("the cell that takes all processes: %+v", full)
	}
	h.wantOnlyCrashUndone("ann")
}
