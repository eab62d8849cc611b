//go:build linux

package shim_test

import (
	"errors"
	"fmt"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// adopt has another host take over a pair whose own is gone.
func adopt(t *testing.T, h *hostProcess) *pair {
	t.Helper()
	settings := h.cfg.Settings
	settings.Deadline = 1
	c, err := shim.AttachAdopter(h.socket, h.cfg.Instance, settings)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.End() }) // most have
	return run(c, h.cfg.Dir)
}

// refused makes sure that a shim has a host, and says what it tells of that.
func refused(t *testing.T, h *hostProcess, by func(socket, instance string, s shim.Settings) (*shim.Client, error)) *shim.AttachedError {
	t.Helper()
	c, err := by(h.socket, h.cfg.Instance, h.cfg.Settings)
	var attached *shim.AttachedError
	if !errors.As(err, &attached) {
		t.Fatalf("%v, %v; want that the shim has a host", c, err)
	}
	return attached
}

func idle(worker string) *shim.Spawn {
	return &shim.Spawn{
		Worker: worker, Token: "token-" + worker, Path: "/bin/sh", Args: []string{"sh", "-c", "while :; do sleep 60; done"},
		Env: []string{"PATH=/usr/bin:/bin", "SNAKEPIT_WORKER_TOKEN=token-" + worker}, Dir: "/",
	}
}

func awaitEnd(t *testing.T, id proc.ID) {
	t.Helper()
	until(t, "the host is dead", func() bool { return !alive(id) })
}

func TestAdopterIsRefusedWhileTheHostLives(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"at work", "stopped", "has let go"} {
		for _, isolated := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, isolated %t", state, isolated), func(t *testing.T) {
				t.Parallel()
				cfg := config(t)
				cfg.Grace, cfg.Isolated = patience, isolated
				h := startHost(t, cfg)
				worker := identify(t, h.tell(t, order{Spawn: idle("w")}).PID)
				switch state {
				case "stopped":
					h.signal(t, unix.SIGSTOP)
				case "has let go":
					h.tell(t, order{Detach: true})
				}
				got := refused(t, h, shim.AttachAdopter)
				if (got.PID == h.id.PID) == isolated || got.Heir || len(got.Kept) > 0 {
					t.Errorf("it hears %+v, want process %d alone, unless that can't be seen", got, h.id.PID)
				}
				if !alive(worker) {
					t.Error("the worker of a live host is dead")
				}
				h.signal(t, unix.SIGKILL)
				awaitEnd(t, h.id)
				adopter := adopt(t, h)
				if got := adopter.Survivors(); len(got) != 1 || got[0].ID() != worker {
					t.Errorf("the adopter finds %+v, want process %d", got, worker.PID)
				}
				if got := refused(t, h, shim.AttachAdopter); !got.Heir {
					t.Errorf("a second adopter hears %+v", got)
				}
				adopter.finish(t)
				awaitGone(t, worker)
			})
		}
	}
}

func TestAdopterOfAnotherInstanceIsRefused(t *testing.T) {
	t.Parallel()
	cfg := config(t)
	cfg.Grace = patience
	h := startHost(t, cfg)
	h.signal(t, unix.SIGKILL)
	awaitEnd(t, h.id)
	if c, err := shim.AttachAdopter(h.socket, "other", cfg.Settings); err == nil {
		t.Errorf("%v has the workers of another instance", c)
	}
	adopt(t, h).finish(t)
}

// A host that comes back hears which workers to leave alone, and is the shim's again when
// the adopter is gone too.
func TestHostThatComesBackHearsOfTheAdopter(t *testing.T) {
	t.Parallel()
	cfg := config(t)
	cfg.Grace = patience
	h := startHost(t, cfg)
	worker := identify(t, h.tell(t, order{Spawn: idle("w")}).PID)
	h.signal(t, unix.SIGKILL)
	awaitEnd(t, h.id)
	adopter := adopt(t, h)
	if !adopter.Adopted() || adopter.Guard() != h.guard {
		t.Errorf("adopter: %t, guard %+v, want %+v", adopter.Adopted(), adopter.Guard(), h.guard)
	}
	ch := adopter.Survivors()[0]
	ch.Adopt(newSink())
	if err := ch.SetNote("ours now"); err != nil {
		t.Fatal(err)
	}
	got := refused(t, h, shim.Attach)
	if !got.Heir || len(got.Kept) != 1 || got.Kept[0] != (shim.Kept{Worker: "w", Token: "token-w", Note: "ours now"}) {
		t.Errorf("it hears %+v", got)
	}
	if err := adopter.Detach(patience); err != nil {
		t.Fatal(err)
	}
	<-adopter.ran
	next := attach(t, h.socket, cfg)
	if got := next.Survivors(); len(got) != 1 || got[0].ID() != worker || next.Adopted() {
		t.Errorf("the host finds %+v, want process %d", got, worker.PID)
	}
	if got := refused(t, h, shim.AttachAdopter); got.Heir {
		t.Errorf("an adopter hears %+v", got)
	}
	next.finish(t)
}

func TestFrozenWorkersStayFrozenForAnAdopterWithoutALease(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, cgroups := range []bool{false, true} {
		cfg := config(t)
		cfg.Grace, cfg.Cgroups = patience, cgroups
		h := startHost(t, cfg)
		for _, w := range []string{"marked", "free"} {
			spawn := tickingSpawn(cfg.Dir, w)
			h.tell(t, order{Spawn: &spawn})
			awaitTicks(t, cfg.Dir, w, 3)
		}
		h.tell(t, order{Enter: "marked"})
		ended := int64(1)
		h.tell(t, order{Deadline: &ended})
		h.await(t, "frozen true")
		h.signal(t, unix.SIGKILL)
		awaitEnd(t, h.id)
		adopter := adopt(t, h)
		checkFrozen(t, cfg.Dir, shim.Boottime())
		before := readTicks(t, cfg.Dir, "marked")
		if err := adopter.SetLease(0); err != nil {
			t.Fatal(err)
		}
		if err := adopter.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		checkThawed(t, cfg.Dir, before)
		adopter.finish(t)
		if err := adopter.Settle(t.Context()); !errors.Is(err, shim.ErrGone) {
			t.Errorf("Settle after the end: %v", err)
		}
	}
}
