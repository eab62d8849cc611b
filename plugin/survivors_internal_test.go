//go:build linux

package plugin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// survivorOf starts a host with one worker and kills the host.
func survivorOf(t *testing.T) (testHost, driver.Process) {
	t.Helper()
	h := newTestHost(t, countingCommand(t))
	p := h.start(t)
	worker := p.ready()["default-1"]
	p.kill()
	if !isAlive(worker) {
		t.Fatal("the worker died with its host")
	}
	return h, worker
}

func reattach(t *testing.T, l *Launcher, h testHost) driver.Worker {
	t.Helper()
	w, err := l.Reattach(t.Context(), h.spec("default-1"), toolless{})
	if err != nil {
		t.Fatalf("Reattach: %v", err)
	}
	return w
}

func TestWorkerOutlivesItsHostWithItsMemory(t *testing.T) {
	t.Parallel()
	h, before := survivorOf(t)
	begun := time.Now()
	l, lines := h.comeBack(t)
	if got := l.Survivors(); len(got) != 1 || got[0] != (driver.Survivor{Worker: "default-1", Pool: "default"}) {
		t.Fatalf("survivors %+v, want default-1 of default", got)
	}
	w := reattach(t, l, h)
	mustCall(t, w, "remember", "2")
	t.Logf("from the ledger's opening to the first call answered: %s", time.Since(begun))
	if got := w.Description().Process; got != before {
		t.Errorf("process %+v, want %+v", got, before)
	}
	if l.cfg.Incarnation != 2 {
		t.Errorf("incarnation %d, want 2", l.cfg.Incarnation)
	}
	mustCall(t, w, "shout", "<nil>")
	lines.await(t, "loud and clear")
	if err := w.Stop(t.Context()); err != nil || w.Err() != nil {
		t.Errorf("Stop: %v, Err: %v", err, w.Err())
	}
	if isAlive(before) {
		t.Error("the worker lives after Stop")
	}
	if left := l.Survivors(); len(left) > 0 {
		t.Errorf("%v is given back a second time", left)
	}
}

func TestDeathOfAReattachedWorkerIsTold(t *testing.T) {
	t.Parallel()
	h, _ := survivorOf(t)
	l, _ := h.comeBack(t)
	w := reattach(t, l, h)
	_, err := callTool(t.Context(), w, "die")
	var e *errdefs.Error
	if !errors.As(err, &e) || e.Reason != errdefs.WorkerCrashed || !e.MayHaveRun || e.Exit == nil || e.Exit.Code != 5 {
		t.Fatalf("%v, want worker_crashed with exit code 5", err)
	}
	if said := strings.Join(e.Exit.Stderr, "\n"); !strings.Contains(said, "last words") {
		t.Errorf("it said %q", said)
	}
	<-w.Done()
}

func TestOldHostIsRefusedOnceAnotherIsAttached(t *testing.T) {
	t.Parallel()
	h, _ := survivorOf(t)
	l, _ := h.comeBack(t)
	w := reattach(t, l, h)
	ours, ok := w.(*worker)
	if !ok {
		t.Fatalf("a %T", w)
	}
	old := &Launcher{cfg: l.cfg}
	old.cfg.Incarnation--
	s := &startup{l: old, spec: h.spec("default-1"), proc: ours.proc}
	_, err := s.attach(t.Context(), dispensed{conn: ours.conn, worker: snakepitv1.NewWorkerClient(ours.conn)})
	if errdefs.ReasonOf(err) != errdefs.Fenced {
		t.Errorf("attach of an older host: %v, want fenced", err)
	}
	mustCall(t, w, "remember", "2")
}

func TestForsakenSurvivorEnds(t *testing.T) {
	t.Parallel()
	h, before := survivorOf(t)
	l, _ := h.comeBack(t)
	l.Forsake("default-1")
	t.Logf("gone after %s", awaitGone(t, before))
	if _, err := l.Reattach(t.Context(), h.spec("default-1"), toolless{}); errdefs.ReasonOf(err) != errdefs.WorkerNotFound {
		t.Errorf("Reattach after Forsake: %v", err)
	}
	l.Forsake("default-1") // does nothing
}

// TestWorkerThatTheLedgerNamesWronglyIsEnded: and whoever has the pid that stands
// there isn't touched.
func TestWorkerThatTheLedgerNamesWronglyIsEnded(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	stranger := sleeper(t)
	for name, forge := range map[string]func(*ledger.Identity){
		"start time": func(id *ledger.Identity) { id.StartTime-- },
		"boot":       func(id *ledger.Identity) { id.Boot = "another" },
		"pid":        func(id *ledger.Identity) { id.PID = stranger.PID },
		"stranger, at another boot": func(id *ledger.Identity) {
			id.Process, id.Boot = stranger, "another"
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, before := survivorOf(t)
			h.forge(t, func(rec *ledger.Record) { forge(&rec.Process) })
			l, _ := h.comeBack(t)
			if got := l.Survivors(); len(got) > 0 {
				t.Errorf("survivors %+v, want none", got)
			}
			if isAlive(before) {
				t.Error("the worker lives on, and nobody will ever ask for it")
			}
			if !isAlive(stranger) {
				t.Fatal("a stranger was killed")
			}
		})
	}
}

// forge changes the one record in the ledger.
func (h testHost) forge(t *testing.T, change func(*ledger.Record)) {
	t.Helper()
	l, err := ledger.Open(h.ledgerPath(), ledger.Options{LockTimeout: patience})
	if err != nil {
		t.Fatal(err)
	}
	all, err := l.Records()
	if err != nil || len(all) != 1 {
		t.Fatalf("%d records (%v), want 1", len(all), err)
	}
	rec := all[0]
	change(&rec)
	err = errors.Join(l.Erase(rec.Worker), l.Intend(rec), l.Identify(rec.Worker, rec.Process), l.Complete(rec.Worker, rec.Reattach), l.Close())
	if err != nil {
		t.Fatal(err)
	}
}

func TestWorkerThatDoesNotAnswerIsEndedInTime(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h, before := survivorOf(t)
	if err := syscall.Kill(before.PID, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	l, _ := h.comeBack(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second) // less than reattachTimeout, so that the test doesn't take as long
	defer cancel()
	begun := time.Now()
	_, err := l.Reattach(ctx, h.spec("default-1"), toolless{})
	if err == nil {
		t.Error("a stopped worker was reattached")
	}
	t.Logf("given up after %s: %v", time.Since(begun), err)
	if isAlive(before) {
		t.Error("it lives on")
	}
}

// TestWorkerStuckInCIsEndedInTime: it holds the GIL since before its host's death,
// so it can't answer at all.
func TestWorkerStuckInCIsEndedInTime(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newTestHost(t, countingCommand(t))
	records, err := ledger.Open(h.ledgerPath(), ledger.Options{LockTimeout: patience})
	if err != nil {
		t.Fatal(err)
	}
	lines := newLogLines()
	first := NewLauncher(Config{
		Dir: h.Dir, Host: "test", Instance: h.Instance, Ledger: records, OrphanGrace: patience,
		Logger: hclog.New(&hclog.LoggerOptions{Output: lines, Level: hclog.Debug}),
	})
	ctx, end := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- first.Run(ctx) }()
	w, err := first.Launch(t.Context(), h.spec("default-1"), toolless{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Start(t.Context(), driver.Invocation{ID: "c", Tool: "stuck", Payload: []byte("\x80")}); err != nil {
		t.Fatal(err)
	}
	lines.await(t, "the GIL stays here") // a call that the worker hasn't read ends with its host
	leave(t, first, w, end, ended)
	if err := records.Close(); err != nil {
		t.Fatal(err)
	}
	l, _ := h.comeBack(t)
	bounded, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := l.Reattach(bounded, h.spec("default-1"), toolless{}); err == nil {
		t.Error("a stuck worker was reattached")
	}
	if isAlive(w.Description().Process) {
		t.Error("it lives on")
	}
}

// leave hands workers over to a later launcher.
func leave(t *testing.T, l *Launcher, w driver.Worker, end context.CancelFunc, ended <-chan error) {
	t.Helper()
	w.Leave()
	if err := w.Err(); err != nil {
		t.Errorf("Err after Leave: %v", err)
	}
	if err := l.Leave(patience); err != nil {
		t.Fatalf("Leave: %v", err)
	}
	end()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
}

func TestWorkerThatDiedBetweenTheHostsIsForgotten(t *testing.T) {
	t.Parallel()
	h, before := survivorOf(t)
	if err := syscall.Kill(before.PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	awaitGone(t, before)
	l, _ := h.comeBack(t)
	h.wantForgotten(t, l)
}

// wantForgotten checks that nothing is left of h's only worker, which l might have had.
func (h testHost) wantForgotten(t *testing.T, l *Launcher) {
	t.Helper()
	if got := l.Survivors(); len(got) > 0 {
		t.Errorf("survivors %+v, want none", got)
	}
	h.wantRecords(t, l, 0)
	h.wantFolders(t, 0)
}

// lateDeath has a worker die after its shim has listed it, and before the launcher decides
// about the list: the shim is always a moment behind the kernel.
type lateDeath struct {
	spawner
	die func()
}

func (n lateDeath) recover(ctx context.Context) (ours []foundProcess, theirs []ledger.Record, err error) {
	ours, theirs, err = n.spawner.recover(ctx)
	n.die()
	return ours, theirs, err
}

func (n lateDeath) takeOver(ctx context.Context, e DeadHost) ([]foreignShim, error) {
	all, err := n.spawner.takeOver(ctx, e)
	n.die()
	return all, err
}

func TestWorkerThatDiesOnceItIsListedIsNoSurvivor(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, adopted := range []bool{false, true} {
		t.Run(fmt.Sprintf("adopted %t", adopted), func(t *testing.T) {
			t.Parallel()
			dead, worker := survivorOf(t)
			h := dead
			if adopted {
				h = newTestHost(t, dead.Command)
			}
			l, records, err := h.launcher(nil)
			if err != nil {
				t.Fatal(err)
			}
			l.spawner = lateDeath{l.spawner, func() {
				if err := syscall.Kill(worker.PID, syscall.SIGKILL); err != nil {
					t.Error(err)
				}
				awaitGone(t, worker)
			}}
			if adopted {
				_, err = l.Adopt(t.Context(), dead.asDeadHost(), everyone)
			} else {
				err = l.Recover(t.Context())
			}
			if err != nil {
				t.Error(err)
			}
			runUntilCleanup(t, l, records)
			h.wantForgotten(t, l)
			dead.wantFolders(t, 0)
		})
	}
}

func TestPlannedHandoverKeepsMemory(t *testing.T) {
	t.Parallel()
	h := newTestHost(t, countingCommand(t))
	for round := range 3 {
		l, records, err := h.launcher(nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Recover(t.Context()); err != nil {
			t.Fatal(err)
		}
		ctx, end := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- l.Run(ctx) }()
		var w driver.Worker
		if round == 0 {
			w, err = l.Launch(t.Context(), h.spec("default-1"), toolless{})
		} else {
			w, err = l.Reattach(t.Context(), h.spec("default-1"), toolless{})
		}
		if err != nil {
			t.Fatal(err)
		}
		mustCall(t, w, "remember", string(rune('1'+round)))
		leave(t, l, w, end, ended)
		if err := records.Close(); err != nil {
			t.Fatal(err)
		}
	}
	l, _ := h.comeBack(t)
	mustCall(t, reattach(t, l, h), "remember", "4")
}

// TestWorkersOfTwoDeadHostsGoOnTogether: the second of them found nothing, since it
// didn't look.
func TestWorkersOfTwoDeadHostsGoOnTogether(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newTestHost(t, countingCommand(t))
	all := []driver.WorkerID{"default-1", "default-2"}
	for _, id := range all {
		h.Workers = []driver.WorkerID{id}
		p := h.start(t)
		p.ready()
		p.kill()
	}
	l, _ := h.comeBack(t) // whose end is that of both pairs
	for _, id := range all {
		w, err := l.Reattach(t.Context(), h.spec(id), toolless{})
		if err != nil {
			t.Fatal(err)
		}
		mustCall(t, w, "remember", "2")
	}
}
