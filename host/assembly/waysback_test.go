//go:build unix

package assembly_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const placesAdapter = `
import os, signal, time
from snakepit import Adapter, Context, tool

class Places(Adapter):
    def on_session_open(self, session):
        pass

    @tool
    def folder(self) -> str:
        with open("scratch.txt", "a"):
            return os.getcwd()

    @tool
    def listing(self) -> str:
        return " ".join(os.listdir())

    @tool
    def hold(self, ctx: Context) -> None:
        ctx.progress(0, 0, os.getcwd())
        time.sleep(600)

    @tool
    def pid(self) -> int:
        return os.getpid()

    @tool
    def die(self) -> None:
        os.kill(os.getpid(), signal.SIGKILL)
`

// holding keeps a worker busy with the tool hold until the test ends. It returns the message of
// the tool's progress.
func holding(t *testing.T, sp snakepit.Caller, options ...snakepit.CallOption) string {
	t.Helper()
	began, ended := make(chan string, 1), make(chan error, 1)
	report := snakepit.OnProgress(func(p snakepit.Progress) { began <- p.Message })
	var call sync.WaitGroup
	t.Cleanup(call.Wait)
	call.Go(func() { ended <- sp.Call(t.Context(), "hold", nil, nil, append(options, report)...) })
	select {
	case message := <-began:
		return message
	case err := <-ended:
		t.Fatalf("hold has ended: %v", err)
		return ""
	}
}

// awaitFact blocks until holds returns true.
func awaitFact(t *testing.T, what string, holds func() bool) {
	t.Helper()
	tick, late := time.Tick(10*time.Millisecond), time.After(2*time.Minute)
	for !holds() {
		select {
		case <-tick:
		case <-late:
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

func isGone(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func TestPrivateWorkerDirectoryIsOneWorkersAndEndsWithIt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, how := range []string{"exec", "fork"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			cfg := configOf(t, placesAdapter, "worker_directory=private", "queue_timeout=2m", "start="+how)
			cfg.Workers = 2
			sp := start(t, cfg)
			held := holding(t, sp)
			if found := resultOf[string](t, sp, "listing", nil); found != "" {
				t.Errorf("a new worker's folder has %s", found)
			}
			other := resultOf[string](t, sp, "folder", nil)
			if other == held || isGone(other+"/scratch.txt") || !isGone(held+"/scratch.txt") {
				t.Errorf("the workers run in %s and %s, and only the second is to have scratch.txt", held, other)
			}
			if err := sp.Call(t.Context(), "die", nil, nil); errdefs.ReasonOf(err) != errdefs.WorkerCrashed {
				t.Fatal(err)
			}
			awaitFact(t, "the dead worker's folder is gone", func() bool { return isGone(other) })
		})
	}
}

func TestExpiredSessionsKnobRefusesTheIDEachTime(t *testing.T) {
	t.Parallel()
	doors := doorsTo(t, adapter, "expired_sessions=refuse", "session_ttl=1ms")
	for door, sp := range doors {
		use := func() error {
			return sp.Call(t.Context(), "echo", map[string]any{"value": 1}, nil, snakepit.Session(door))
		}
		if err := use(); err != nil {
			t.Fatal(err)
		}
		awaitFact(t, "the session has expired", func() bool { return use() != nil })
		for range 3 {
			err := use()
			if errdefs.ReasonOf(err) != errdefs.SessionExpired || !strings.Contains(errdefs.Of(err).Hint, "new id") {
				t.Errorf("%s: %v", door, err)
			}
		}
	}
}

func TestAffinityHintTakesAFreeWorkerDespiteASessionHook(t *testing.T) {
	t.Parallel()
	leavesABusyHome(t, placesAdapter)
}

func TestAffinityHintTakesAFreeWorkerBesideABatchTool(t *testing.T) {
	t.Parallel()
	leavesABusyHome(t, placesAdapter+`
    @tool(batch=4)
    def same(self, n: list[int]) -> list[int]:
        return n
`)
}

func leavesABusyHome(t *testing.T, source string) {
	t.Helper()
	cfg := configOf(t, source, "affinity=hint", "queue_timeout=2m")
	cfg.Workers = 2
	sp := start(t, cfg)
	// Of three sessions on two workers, two have the same home.
	byHome := map[int]string{}
	for _, id := range []string{"a", "b", "c"} {
		home := resultOf[int](t, sp, "pid", nil, snakepit.Session(id))
		neighbour, shared := byHome[home]
		if !shared {
			byHome[home] = id
			continue
		}
		holding(t, sp, snakepit.Session(neighbour))
		if got := resultOf[int](t, sp, "pid", nil, snakepit.Session(id)); got == home {
			t.Error("the call has waited for its busy home")
		}
		return
	}
	t.Fatalf("three sessions have three homes: %v", byHome)
}

func TestOverrideLetsAClientOfferTheNameOfAPoolsTool(t *testing.T) {
	t.Parallel()
	sp := doorsTo(t, adapter)["client"]
	in := map[string]any{"a": 1}
	if got := resultOf[int](t, sp, "add", in); got != 2 {
		t.Fatalf("the pool's tool gives %d", got)
	}
	own := func(context.Context, map[string]any) (int, error) { return -1, nil }
	if err := snakepit.Handle(t.Context(), sp, "add", own); errdefs.ReasonOf(err) != errdefs.Exists {
		t.Errorf("without Override: %v", err)
	}
	if err := snakepit.Handle(t.Context(), sp, "add", own, snakepit.Override()); err != nil {
		t.Fatal(err)
	}
	if got := resultOf[int](t, sp, "add", in); got != -1 {
		t.Errorf("the call got %d, which isn't the client's result", got)
	}
}
