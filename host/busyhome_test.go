package host_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const soon = 20 * time.Millisecond

// twoHomes gives a host two workers of an adapter whose sessions have a memory.
func twoHomes(k *keeping, moveAfter time.Duration) func(*host.Config, *drivertest.Launcher) {
	return func(c *host.Config, l *drivertest.Launcher) {
		k.adapter(nil)(c, l)
		c.Registry = registry.NewLocal(0)
		c.Pools[0].Size, c.Pools[0].Memory.MoveAfter = 2, moveAfter
		l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "think"}, Run: func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
			time.Sleep(100 * time.Millisecond)
			return k.sayToMemory(ctx, c)
		}})
	}
}

func (r *rig) homeOf(id driver.SessionID) driver.WorkerID {
	r.Helper()
	for _, s := range r.sessionsOf() {
		if s.ID == id {
			return s.Home
		}
	}
	r.Fatalf("there is no session %s", id)
	return ""
}

// occupyHomeOf has a call of another session take the home of a session for ten seconds.
func (r *rig) occupyHomeOf(id driver.SessionID) <-chan error {
	r.Helper()
	for n := 0; ; n++ {
		other := driver.SessionID(fmt.Sprint("other-", time.Now().UnixNano(), n))
		r.must(driver.Request{Tool: "echo", Session: other, Affinity: driver.AffinityHome})
		if r.homeOf(other) == r.homeOf(id) {
			return r.start(r.Context(), driver.Request{Tool: "busy", Session: other})
		}
	}
}

// remembers has a session add a text to its memory, and checks all that it has then, and how long that took.
func (r *rig) remembers(id driver.SessionID, text, want string, after time.Duration) {
	r.Helper()
	began := time.Now()
	h, err := r.tell("say_to_memory", id, text)
	if took := time.Since(began); err != nil || h.Memory != want || h.Loss != "" || took != after {
		r.Errorf("%s has %+v after %s, error %v; want %q after %s", id, h, took, err, want, after)
	}
}

func TestSessionFollowsItsCallToAFreeWorker(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name                  string
		moveAfter, rest, want time.Duration
		isSync                bool
	}{
		{name: "with unsaved calls", moveAfter: soon, want: soon},
		{name: "with a checkpoint", moveAfter: soon, rest: 6 * time.Second, want: soon},
		{name: "sealed", moveAfter: soon, rest: time.Minute, want: soon},
		{name: "sync", moveAfter: soon, isSync: true, want: soon},
		{name: "by default", want: soon},
	} {
		t.Run(c.name, func(t *testing.T) {
			k := &keeping{hasNoHooks: true}
			inBubble(t, func(cfg *host.Config, l *drivertest.Launcher) {
				twoHomes(k, c.moveAfter)(cfg, l)
				cfg.Pools[0].Memory.Sync = c.isSync
			}, func(r *rig) {
				r.remembers("s", "a", "a", 0)
				time.Sleep(c.rest)
				first, long := r.homeOf("s"), r.occupyHomeOf("s")
				r.remembers("s", "b", "ab", c.want)
				r.remembers("s", "c", "abc", 0)
				if err := <-long; err != nil || r.homeOf("s") == first {
					r.Errorf("the long call: %v; the home is %s, and was %s", err, r.homeOf("s"), first)
				}
				k.change(first, "s", func(s *kept) {
					if s.stay != 0 {
						r.Error("the first home still has the dict")
					}
				})
			})
		})
	}
}

func TestSessionBesideABatchToolMovesUnlessMoveAfterIsInfinity(t *testing.T) {
	t.Parallel()
	for moveAfter, want := range map[time.Duration]time.Duration{0: soon, -1: 10 * time.Second} {
		inBubbleNow(t, twoHomes(&keeping{hasNoHooks: true, hasBatchTool: true}, moveAfter), func(r *rig) {
			r.remembers("s", "a", "a", 0)
			r.occupyHomeOf("s")
			r.remembers("s", "b", "ab", want) // A call in a slot for batches has no queue_timeout.
		})
	}
}

func TestCallThatGetsItsHomeWithinMoveAfterStaysThere(t *testing.T) {
	inBubble(t, twoHomes(&keeping{hasNoHooks: true}, time.Minute), func(r *rig) {
		r.remembers("s", "a", "a", 0)
		first := r.homeOf("s")
		r.occupyHomeOf("s")
		time.Sleep(5100 * time.Millisecond)
		r.remembers("s", "b", "ab", 4900*time.Millisecond)
		if r.homeOf("s") != first {
			r.Error("the session has moved")
		}
	})
}

func TestSessionThatStaysAtItsBusyHomeIsToldWhy(t *testing.T) {
	t.Parallel()
	failsAt := func(tool string) func(string, driver.WorkerID) error {
		return func(asked string, _ driver.WorkerID) error {
			if asked == tool {
				return errdefs.New(errdefs.PythonException, "ValueError: no")
			}
			return nil
		}
	}
	for why, c := range map[string]struct {
		change func(*keeping, *pool.Config)
		first  driver.Request
	}{
		"session hooks or session resources": {change: func(k *keeping, _ *pool.Config) { k.hasNoHooks = false }},
		"its affinity":                       {first: driver.Request{Affinity: driver.AffinityHome}},
		"affinity asks":                      {change: func(_ *keeping, p *pool.Config) { p.Affinity = driver.AffinityStrictQueue }},
		"local session":                      {first: driver.Request{Availability: driver.AvailabilityLocal}},
		"can't be pickled":                   {change: func(k *keeping, _ *pool.Config) { k.store.leftOut = []checkpoint.LeftOut{{Key: "lock"}} }},
		"too large":                          {change: func(k *keeping, p *pool.Config) { k.store.size, p.Memory.Sync = 1<<30, true }},
		"checkpoints of its memory fail":     {change: func(k *keeping, _ *pool.Config) { k.onMemory = failsAt(checkpoint.SaveTool) }},
		"couldn't load its checkpoint":       {change: func(k *keeping, _ *pool.Config) { k.onMemory = failsAt(checkpoint.LoadTool) }},
		"no other worker was free":           {change: func(_ *keeping, p *pool.Config) { p.Size = 1 }},
	} {
		for _, moveAfter := range []time.Duration{0, soon} {
			t.Run(fmt.Sprint(why, ", ", moveAfter), func(t *testing.T) {
				k := &keeping{hasNoHooks: true}
				inBubble(t, func(cfg *host.Config, l *drivertest.Launcher) {
					tools := l.Tools
					twoHomes(k, moveAfter)(cfg, l)
					pool := cfg.Pools[0]
					if c.change != nil {
						c.change(k, &pool)
					}
					l.Tools = tools
					twoHomes(k, moveAfter)(cfg, l) // with the hooks that it has now
					cfg.Pools[0] = pool
				}, func(r *rig) {
					first := c.first
					first.Tool, first.Session, first.Payload = "say_to_memory", "s", []byte("a")
					r.must(first)
					r.staysHome(why)
				})
			})
		}
	}
}

// staysHome checks that a call of session s, whose memory has "a", fails at its busy home, and that nothing is lost.
func (r *rig) staysHome(why string) {
	r.Helper()
	home, long := r.homeOf("s"), r.occupyHomeOf("s")
	began := time.Now()
	e := r.fails(driver.Request{Tool: "say_to_memory", Session: "s"}, errdefs.QueueTimeout)
	for _, words := range []string{why, "slots", "worker_per_session"} {
		if !strings.Contains(e.Hint, words) {
			r.Errorf("the hint lacks %q: %s", words, e.Hint)
		}
	}
	if took := time.Since(began); took > 6100*time.Millisecond || r.homeOf("s") != home {
		r.Errorf("after %s the home is %s, and was %s", took, r.homeOf("s"), home)
	}
	<-long
	time.Sleep(time.Millisecond)
	r.remembers("s", "b", "ab", 0)
}

func TestSessionStaysWithMoveAfterInfinity(t *testing.T) {
	inBubble(t, twoHomes(&keeping{hasNoHooks: true}, -1), func(r *rig) {
		r.remembers("s", "a", "a", 0)
		r.staysHome("move_after")
	})
}

func TestHomeThatGivesNoCheckpointHoldsNoFreeWorker(t *testing.T) {
	var answersAt time.Time
	k := &keeping{hasNoHooks: true, onMemory: func(string, driver.WorkerID) error {
		time.Sleep(time.Until(answersAt))
		return nil
	}}
	inBubble(t, twoHomes(k, soon), func(r *rig) {
		r.remembers("s", "a", "a", 0)
		answersAt = time.Now().Add(10 * time.Second)
		plain := make(chan time.Duration, 1)
		time.AfterFunc(time.Second, func() {
			began := time.Now()
			r.must(driver.Request{Tool: "echo"})
			plain <- time.Since(began)
		})
		r.staysHome("hasn't given a checkpoint in time")
		if took := <-plain; took > 0 {
			r.Errorf("another call has waited for %s", took)
		}
	})
}

func TestLargerMemoryWaitsLongerBeforeItMoves(t *testing.T) {
	k := &keeping{hasNoHooks: true}
	k.store.size = 64<<20 - 1
	inBubble(t, twoHomes(k, soon), func(r *rig) {
		r.remembers("s", "a", "a", 0)
		time.Sleep(6 * time.Second)
		r.occupyHomeOf("s")
		r.remembers("s", "b", "ab", time.Second)
	})
}

func TestSessionMovesOnceAWorkerGetsFree(t *testing.T) {
	inBubble(t, twoHomes(&keeping{hasNoHooks: true}, soon), func(r *rig) {
		r.remembers("s", "a", "a", 0)
		r.occupyHomeOf("s")
		r.start(r.Context(), driver.Request{Tool: "work"})
		r.remembers("s", "b", "ab", time.Second)
	})
}

func TestPoolGrowsForASessionAtABusyHome(t *testing.T) {
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		twoHomes(&keeping{hasNoHooks: true}, soon)(c, l)
		c.Pools[0].Size, c.Pools[0].Scale = 1, pool.Scale{Min: 1, Max: 2}
	}, func(r *rig) {
		r.remembers("s", "a", "a", 0)
		r.occupyHomeOf("s")
		r.remembers("s", "b", "ab", soon+100*time.Millisecond)
	})
}

func TestSessionThatIsDisplacedOftenMovesAtOnceWhileAWorkerIsFree(t *testing.T) {
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		twoHomes(&keeping{hasNoHooks: true}, soon)(c, l)
		c.Pools[0].Size = 6
	}, func(r *rig) {
		r.remembers("s", "a", "a", 0)
		for range 5 {
			r.occupyHomeOf("s")
			r.remembers("s", "", "a", soon)
		}
	})
}

func TestSessionMovesAgainAfterItsNextHomeHasDiedInTheLoad(t *testing.T) {
	k := &keeping{hasNoHooks: true}
	inBubble(t, twoHomes(k, soon), func(r *rig) {
		r.remembers("s", "a", "a", 0)
		var hasDied atomic.Bool
		k.onMemory = func(tool string, id driver.WorkerID) error {
			for _, w := range r.launcher.Live() {
				if w.Spec.Worker == id && tool == checkpoint.LoadTool && !hasDied.Swap(true) {
					w.Crash()
					return errdefs.New(errdefs.WorkerCrashed, "killed")
				}
			}
			return nil
		}
		r.staysHome("its move didn't succeed")
		r.occupyHomeOf("s")
		r.remembers("s", "c", "abc", soon)
	})
}

func TestCallWhoseDeadlinePassesAtABusyHomeIsToldOfMoveAfter(t *testing.T) {
	inBubble(t, twoHomes(&keeping{hasNoHooks: true}, -1), func(r *rig) {
		r.remembers("s", "a", "a", 0)
		r.occupyHomeOf("s")
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		_, err := r.do(ctx, driver.Request{Tool: "say_to_memory", Session: "s"})
		if hint := r.wantReason(err, errdefs.Deadline).Hint; !strings.Contains(hint, "move_after is infinity") {
			r.Errorf("the hint is %q", hint)
		}
	})
}

func TestByDefaultAllSessionsOfABusyHomeMoveToOneFreeWorker(t *testing.T) {
	inBubble(t, twoHomes(&keeping{hasNoHooks: true}, 0), func(r *rig) {
		var sessions []driver.SessionID
		for i := range 16 {
			sessions = append(sessions, driver.SessionID(fmt.Sprint("s", i)))
			r.remembers(sessions[i], "a", "a", 0)
		}
		r.occupyHomeOf("s0")
		var all sync.WaitGroup
		for _, id := range sessions {
			all.Go(func() {
				if h, err := r.tell("think", id, "b"); err != nil || h.Memory != "ab" {
					r.Errorf("%s: %+v, %v", id, h, err)
				}
			})
		}
		all.Wait()
	})
}

func TestCallsKeepTheirOrderThroughAMove(t *testing.T) {
	inBubble(t, twoHomes(&keeping{hasNoHooks: true}, soon), func(r *rig) {
		r.remembers("s", "a", "a", 0)
		r.occupyHomeOf("s")
		for _, text := range "bcde" {
			r.start(r.Context(), driver.Request{Tool: "think", Session: "s", Payload: []byte{byte(text)}})
		}
		r.remembers("s", "f", "abcdef", soon+400*time.Millisecond)
	})
}

func TestWaitingCallsOfAConcurrentSessionAllFollowItsMove(t *testing.T) {
	t.Parallel()
	for _, moveAfter := range []time.Duration{0, soon} {
		inBubbleNow(t, twoHomes(&keeping{hasNoHooks: true}, moveAfter), func(r *rig) {
			r.must(driver.Request{Tool: "say_to_memory", Session: "s", Concurrent: true, Payload: []byte(".")})
			r.occupyHomeOf("s")
			var ends []<-chan error
			for range 4 {
				ends = append(ends, r.start(r.Context(), driver.Request{Tool: "think", Session: "s", Payload: []byte(".")}))
			}
			for _, end := range ends {
				if err := <-end; err != nil {
					r.Error(err)
				}
			}
			synctest.Wait()
			r.remembers("s", ".", "......", 0)
		})
	}
}

func TestSessionsDoNotSwingUnderOverload(t *testing.T) {
	t.Parallel()
	for _, sessions := range []int{3, 5, 20} {
		var loads atomic.Int64
		k := &keeping{hasNoHooks: true, onMemory: func(tool string, _ driver.WorkerID) error {
			if tool == checkpoint.LoadTool {
				loads.Add(1)
			}
			return nil
		}}
		inBubbleNow(t, twoHomes(k, soon), func(r *rig) {
			var all sync.WaitGroup
			for i := range sessions {
				all.Go(func() {
					for end, want := time.Now().Add(time.Minute), ""; time.Now().Before(end); {
						want += "."
						if h, err := r.tell("think", driver.SessionID(fmt.Sprint("s", i)), "."); err != nil || h.Memory != want {
							r.Errorf("session %d: %+v, %v", i, h, err)
							return
						}
						time.Sleep(time.Millisecond)
					}
				})
			}
			all.Wait()
			r.Logf("%d sessions, %d moves", sessions, loads.Load())
			if moves := loads.Load(); moves > 30 {
				r.Errorf("%d sessions have moved %d times in 1,200 calls", sessions, moves)
			}
		})
	}
}
