//go:build linux

package plugin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/boltfile"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testdisk"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// TestWorkersStartWhileTheLedgerCannotBeWritten: the shim knows them, and the ledger is told when
// there's room.
func TestWorkersStartWhileTheLedgerCannotBeWritten(t *testing.T) {
	slow.System(t)
	t.Parallel()
	h := newTestHost(t, countingCommand(t))
	h.Data = testdisk.New(t, "256k")
	l, _ := h.comeBack(t)
	filler := testdisk.FillUp(t, h.Data)
	kept := fillLedger(t, l.cfg.Ledger)
	w, err := l.Launch(t.Context(), h.spec("default-1"), toolless{})
	if err != nil {
		t.Fatalf("Launch on a full disk: %v", err)
	}
	mustCall(t, w, "remember", "1")
	if known := recordedWorkers(t, l.cfg.Ledger); known["default-1"] {
		t.Error("the ledger had room: the test shows nothing")
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	for _, id := range kept {
		if err := l.cfg.Ledger.Erase(id); err != nil {
			t.Fatal(err)
		}
	}
	next, err := l.Launch(t.Context(), h.spec("default-2"), toolless{})
	if err != nil {
		t.Fatalf("Launch with room again: %v", err)
	}
	mustCall(t, next, "remember", "1")
	if known := recordedWorkers(t, l.cfg.Ledger); len(known) != 2 || !known["default-1"] || !known["default-2"] {
		t.Errorf("the ledger has %v, want both workers", known)
	}
}

// recordedWorkers are those that a later host could find by the ledger alone.
func recordedWorkers(t *testing.T, l *ledger.Ledger) map[driver.WorkerID]bool {
	t.Helper()
	all, err := l.Records()
	if err != nil {
		t.Fatal(err)
	}
	known := map[driver.WorkerID]bool{}
	for _, r := range all {
		if r.Process.PID != 0 && r.Reattach.Address != "" {
			known[r.Worker] = true
		}
	}
	return known
}

// fillLedger writes until nothing fits any more, and gives what did.
func fillLedger(t *testing.T, l *ledger.Ledger) (kept []driver.WorkerID) {
	t.Helper()
	for i, full := 0, 0; full < 20; i++ {
		id := driver.WorkerID(fmt.Sprintf("filler-%d", i))
		switch err := l.Intend(ledger.Record{Worker: id, Token: "none", Pool: strings.Repeat("x", 200)}); {
		case err == nil:
			kept = append(kept, id)
		case errdefs.ReasonOf(err) == errdefs.DiskFull:
			full++
		default:
			t.Fatal(err)
		}
	}
	return kept
}

// TestLedgerThatFailsDuringAStartLeavesNoProcess: whatever it was about to record.
func TestLedgerThatFailsDuringAStartLeavesNoProcess(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, harm := range map[string]func(l *ledger.Ledger, path string) error{
		"torn":   func(_ *ledger.Ledger, path string) error { return os.Truncate(path, 0) },
		"closed": func(l *ledger.Ledger, _ string) error { return l.Close() },
	} {
		for _, step := range []string{"intended", "forked", "attached"} {
			t.Run(name+" once "+step, func(t *testing.T) {
				t.Parallel()
				h := newTestHost(t, countingCommand(t))
				l, records, err := h.launcher(nil)
				if err != nil {
					t.Fatal(err)
				}
				ctx, end := context.WithCancel(t.Context())
				ended := make(chan error, 1)
				go func() { ended <- l.Run(ctx) }()
				l.step = func(at string) {
					if at == step {
						if err := harm(records, h.ledgerPath()); err != nil {
							t.Error(err)
						}
					}
				}
				_, err = l.Launch(t.Context(), h.spec("default-1"), toolless{})
				if err == nil || !errors.Is(err, boltfile.ErrTorn) && !errors.Is(err, ledger.ErrClosed) {
					t.Errorf("Launch: %v, want what the ledger says", err)
				}
				if left := h.carriers(t); len(left) > 0 {
					t.Errorf("%+v run, and nobody would know", left)
				}
				h.wantFolders(t, 0)
				end()
				if err := <-ended; err != nil {
					t.Error(err)
				}
				_ = records.Close() // torn, or closed already
				if name == "torn" {
					h.Data = t.TempDir() // a torn file stays locked for as long as its process lives
				}
				h.comeBack(t)
			})
		}
	}
}

// TestReadOnlyDataDirectoryIsExplained: there is no launcher then, so no worker.
func TestReadOnlyDataDirectoryIsExplained(t *testing.T) {
	t.Parallel()
	h := newTestHost(t, driver.Command{})
	h.Data = testdisk.New(t, "256k")
	testdisk.MakeReadOnly(t, h.Data)
	if _, _, err := h.launcher(nil); errdefs.ReasonOf(err) != errdefs.InvalidConfig {
		t.Errorf("%v, want invalid_config", err)
	}
}

// TestSurvivorsWaitForRoomOnTheDisk: a ledger that lost them can't take them up
// again yet, and they are neither ended nor gone on with.
func TestSurvivorsWaitForRoomOnTheDisk(t *testing.T) {
	slow.System(t)
	t.Parallel()
	h, before := survivorOf(t)
	h.Data = testdisk.New(t, "256k")
	l, records, err := h.launcher(nil)
	if err != nil {
		t.Fatal(err)
	}
	filler := testdisk.FillUp(t, h.Data)
	kept := fillLedger(t, records)
	if err := l.Recover(t.Context()); errdefs.ReasonOf(err) != errdefs.DiskFull {
		t.Errorf("Recover on a full disk: %v, want disk_full", err)
	}
	if err := l.Leave(patience); err != nil {
		t.Error(err)
	}
	ctx, end := context.WithCancel(t.Context())
	end()
	if err := l.Run(ctx); err != nil {
		t.Error(err)
	}
	if !isAlive(before) {
		t.Fatal("the worker was ended")
	}
	err = errors.Join(os.Remove(filler), records.Close())
	if err != nil {
		t.Fatal(err)
	}
	again, _ := h.comeBack(t)
	for _, id := range kept {
		if err := again.cfg.Ledger.Erase(id); err != nil {
			t.Fatal(err)
		}
	}
	mustCall(t, reattach(t, again, h), "remember", "2")
}
