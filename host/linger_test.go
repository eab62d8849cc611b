package host_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// withPartialSaves gives each session a worker, whose checkpoints lack a variable.
func withPartialSaves(change func(*host.Config)) func(*host.Config, *drivertest.Launcher) {
	return func(c *host.Config, l *drivertest.Launcher) {
		(&keeping{isPartial: true}).adapter(nil)(c, l)
		perSession(c, l)
		c.Pools[0].Memory.KeepPartial = true
		change(c)
	}
}

func remember(id driver.SessionID, caller string) driver.Request {
	return driver.Request{Tool: "say_to_memory", Session: id, Caller: caller, Payload: []byte("x")}
}

func (r *rig) wantAwake(want ...driver.SessionID) {
	r.Helper()
	var got []driver.SessionID
	for _, s := range r.sessionsOf() {
		if slices.Contains(r.launcher.Live(), r.launcher.Worker(s.Home)) {
			got = append(got, s.ID)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		r.Errorf("awake: %v, want %v", got, want)
	}
}

func TestSessionWithAnUnsavedVariableSleepsOnlyWhenMemoryIsShort(t *testing.T) {
	var isShort atomic.Bool
	inBubble(t, withPartialSaves(func(c *host.Config) { c.LacksMemory, c.Pools[0].Memory.Sync = isShort.Load, true }), func(r *rig) {
		r.must(remember("old", ""))
		time.Sleep(30 * time.Minute)
		r.must(remember("new", ""))
		r.wantAwake("new", "old")
		isShort.Store(true)
		time.Sleep(time.Minute)
		r.wantAwake("new")
		if h, err := r.tell("say_to_memory", "old", "y"); err != nil || h.Memory != "xy" || h.Loss != "" {
			r.Errorf("%+v, %v", h, err)
		}
	})
}

func TestChosenSleepAfterHoldsForAnUnsavedVariable(t *testing.T) {
	inBubble(t, withPartialSaves(func(c *host.Config) { c.Pools[0].Memory.KeepPartial = false }), func(r *rig) {
		r.must(remember("ann", ""))
		time.Sleep(11 * time.Minute)
		r.wantAwake()
	})
}

func TestLingeringSessionsYieldTheirSeats(t *testing.T) {
	t.Parallel()
	for caller, seats := range map[string]pool.SessionWorkers{"": {Max: 4}, "shop": {MaxPerCaller: 4}} {
		t.Run(fmt.Sprint(seats), func(t *testing.T) {
			inBubble(t, withPartialSaves(func(c *host.Config) { c.Pools[0].SessionWorkers = seats }), func(r *rig) {
				for _, id := range []driver.SessionID{"a", "b", "c"} {
					r.must(remember(id, caller))
					time.Sleep(11 * time.Minute)
				}
				r.must(remember("d", caller))
				time.Sleep(time.Minute)
				r.wantAwake("b", "c", "d")
				var burst []<-chan error
				for _, id := range []driver.SessionID{"e", "f", "g"} {
					burst = append(burst, r.start(r.Context(), remember(id, caller)))
				}
				r.all(burst)
				r.fails(remember("h", caller), errdefs.SessionQuota)
				time.Sleep(time.Minute)
				r.wantAwake("d", "e", "f", "g")
			})
		})
	}
}
