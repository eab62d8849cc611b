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
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// forMCP is a name as the host makes it for an MCP client.
const forMCP = "mcp-0123456789abcdef0123456789"

// withUUID is a name that a user has made.
const withUUID = "mcp-6f1c2b0e8d4a4f7b9c3e5a7d1b2f4c68"

// keptIn gives a host the adapter of k, and a registry that the test can write to.
func keptIn(registry *registry.Local, k *keeping, changes ...func(*host.Config)) func(*host.Config, *drivertest.Launcher) {
	return func(c *host.Config, l *drivertest.Launcher) {
		k.adapter(nil)(c, l)
		c.Registry = registry
		for _, change := range changes {
			change(c)
		}
	}
}

func (r *rig) giveState(registry *registry.Local, id driver.SessionID) {
	r.Helper()
	record, err := registry.Session(r.Context(), id)
	if err == nil {
		_, err = registry.SetState(r.Context(), id, record.Epoch, driver.StateChange{Key: "k", Value: []byte("v")})
	}
	if err != nil {
		r.Fatal(err)
	}
}

// wantListed checks which sessions are open, and which of them show a time of expiry, marked by "!".
func (r *rig) wantListed(want string) {
	r.Helper()
	synctest.Wait()
	list, err := r.SessionStatuses(r.Context(), "")
	var got []string
	for _, s := range list {
		got = append(got, string(s.ID)+map[bool]string{false: "!"}[s.ExpiresAt.IsZero()])
	}
	if err != nil || strings.Join(got, " ") != want {
		r.Errorf("sessions %q, error %v; want %q", got, err, want)
	}
}

func (r *rig) wantHomes(want int) {
	r.Helper()
	synctest.Wait()
	got := 0
	for _, w := range r.Workers("") {
		got += w.Sessions
	}
	if got != want {
		r.Errorf("%d sessions have a worker, want %d", got, want)
	}
}

func TestSessionThatAModelHasBegunKeepsItsData(t *testing.T) {
	const named = "t/mcp-aaaaaaaaaaaaaaaaaaaa3denzg"
	inBubbleForDays(t, keptIn(registry.NewLocal(0), &keeping{hasNoHooks: true}, sleepAfter(-1)), func(r *rig) {
		r.remembers(named, "a", "a", 0)
		time.Sleep(2 * day) // the bubble's clock
		r.remembers(named, "b", "ab", 0)
	})
}

func TestWithoutATTLOnlySessionsWithoutDataAndThoseOfMCPExpire(t *testing.T) {
	registry := registry.NewLocal(0)
	inBubbleForDays(t, keptIn(registry, &keeping{hasNoHooks: true}, sleepAfter(-1)), func(r *rig) {
		for _, id := range []driver.SessionID{"memory", withUUID, "t/" + forMCP} {
			r.remembers(id, "a", "a", 0)
		}
		r.must(driver.Request{Tool: "echo", Session: "empty"})
		r.must(driver.Request{Tool: "echo", Session: "state"})
		r.giveState(registry, "state")
		r.wantListed("empty! " + withUUID + " memory state t/" + forMCP + "!")
		time.Sleep(59 * time.Minute)
		r.wantHomes(5)
		time.Sleep(2 * time.Minute)
		r.wantHomes(0)
		time.Sleep(30 * day)
		r.wantListed(withUUID + " memory state")
		r.remembers("memory", "b", "ab", 0)
		r.must(driver.Request{Tool: "echo", Session: "state", MustExist: true})
		time.Sleep(61 * time.Minute)
		r.wantHomes(0)
	})
}

func TestIdleSessionIsKeptIfItsSaveHookGivesBytes(t *testing.T) {
	var mu sync.Mutex // guards closes
	closes := map[driver.SessionID]string{}
	k := &keeping{onHook: func(name string, c *drivertest.Call) error {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case name == "save" && c.Session == "failing":
			return errdefs.New(errdefs.PythonException, "ValueError: no")
		case name == "close":
			closes[c.Session] += fmt.Sprint(strings.HasSuffix(strings.Split(string(c.Payload), "\xa5saved")[0], "\xc3"))
		}
		return nil
	}}
	inBubbleForDays(t, keptIn(registry.NewLocal(0), k), func(r *rig) {
		for id, text := range map[driver.SessionID]string{"cart": "tea", "empty": "", "failing": "jam"} {
			r.must(driver.Request{Tool: "say", Session: id, Payload: []byte(text)})
		}
		time.Sleep(day)
		r.wantListed("cart failing")
		r.wantHomes(1)
		mu.Lock()
		if got := fmt.Sprint(closes); got != "map[cart:true empty:false]" {
			r.Errorf("the close hooks got as moved: %s", got)
		}
		mu.Unlock()
		if saved := r.Handover().Departed(); strings.Contains(string(saved), "tea") {
			r.Error("the bytes are in the host's RAM, and not only in a checkpoint")
		}
		for id, want := range map[driver.SessionID]string{"cart": "tea!", "failing": "jam!"} {
			if h, err := r.tell("say", id, "!"); err != nil || h.Carried != want {
				r.Errorf("%s has %+v, error %v", id, h, err)
			}
		}
	})
}

func TestIdleStrictSessionGivesUpOnlyAWorkerOfItsOwnAndGoesOn(t *testing.T) {
	t.Parallel()
	for _, hasOwnWorker := range []bool{false, true} {
		registry := registry.NewLocal(0)
		inBubbleNow(t, func(c *host.Config, _ *drivertest.Launcher) {
			c.Registry, c.Pools[0].Settings.PerSession = registry, hasOwnWorker
			c.Pools[0].Heartbeat = rarely
		}, func(r *rig) {
			call := driver.Request{Tool: "echo", Session: "s", Affinity: driver.AffinityStrictQueue}
			r.must(call)
			r.giveState(registry, "s")
			for range 2 {
				time.Sleep(day)
				r.wantHomes(map[bool]int{false: 1}[hasOwnWorker])
				r.must(call)
				if state, err := registry.State(r.Context(), "s"); len(state) != 1 {
					r.Errorf("the state is %v, error %v", state, err)
				}
			}
		})
	}
}

func TestSessionTTLHoldsForSessionsThatExist(t *testing.T) {
	inBubbleForDays(t, keptIn(registry.NewLocal(0), &keeping{hasNoHooks: true}), func(r *rig) {
		setTTL := func(ttl time.Duration) {
			conf := pool.Config{Name: "ml", Command: driver.Command{Path: "fake", Adapter: "fake.py"}, Size: 1, SessionTTL: ttl, Heartbeat: rarely}
			if _, err := r.Reconfigure(r.Context(), []pool.Config{conf}); err != nil {
				r.Fatal(err)
			}
		}
		r.remembers("old", "a", "a", 0)
		time.Sleep(3 * day)
		r.remembers("new", "a", "a", 0)
		time.Sleep(day)
		setTTL(2 * day)
		time.Sleep(2 * time.Minute)
		r.wantListed("new!")
		r.remembers("last", "a", "a", 0)
		setTTL(0)
		time.Sleep(30 * day)
		r.wantListed("last new")
	})
}

func TestDefaultHourInAStoredRecordDeletesNoData(t *testing.T) {
	registry := registry.NewLocal(0)
	inBubbleForDays(t, func(c *host.Config, _ *drivertest.Launcher) {
		c.Registry = registry
		for id, ttl := range map[driver.SessionID]time.Duration{"ml-data": time.Hour, "ml-empty": time.Hour, "gone-data": time.Hour, "gone-empty": 0, "gone-chosen": day} {
			pool, kind, _ := strings.Cut(string(id), "-")
			record, err := registry.OpenSession(t.Context(), driver.Session{ID: id, Pool: pool, TTL: ttl})
			if err == nil && kind != "empty" {
				_, err = registry.SetState(t.Context(), id, record.Epoch, driver.StateChange{Key: "k", Value: []byte("v")})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}, func(r *rig) {
		time.Sleep(2 * day)
		r.wantListed("gone-data ml-data")
		if use, err := r.Peer().SessionUse(r.Context(), "gone-data"); err != nil || time.Since(use.UsedAt) != 2*day {
			r.Errorf("a session without a pool was used %+v, error %v", use, err)
		}
		for _, idle := range []time.Duration{3 * day, day} {
			if hasEnded, err := r.CloseIdleSession(r.Context(), "gone-data", idle); hasEnded != (idle == day) || err != nil {
				r.Errorf("closed as idle for %s: %t, error %v", idle, hasEnded, err)
			}
		}
		r.wantListed("ml-data")
	})
}

func TestOneTokenGetsHalfOfTheSessions(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.MaxSessions = 20 }, func(r *rig) {
		of := func(caller string, n int) driver.Request {
			return driver.Request{Tool: "echo", Caller: caller, Session: driver.SessionID(fmt.Sprint("ann/", n))}
		}
		for n := range 10 {
			if warnings := r.SessionWarnings(r.Context()); (len(warnings) == 1) != (n >= 8) {
				r.Errorf("with %d sessions: %q", n, warnings)
			}
			r.must(of("ann", n))
		}
		e := r.fails(of("ann", 10), errdefs.SessionQuota)
		if !strings.Contains(e.Hint, "sessions close --idle") || !strings.Contains(e.Hint, "session_share_per_token") {
			r.Errorf("the hint is %q", e.Hint)
		}
		r.must(of("ann", 0))
		r.must(driver.Request{Tool: "echo", Caller: "bob", Session: "bob/1"})
		if err := r.CloseSession(r.Context(), "ann/0"); err != nil {
			r.Fatal(err)
		}
		r.must(of("ann", 10))
		r.must(of("", 11)) // The host's own program is no token.
	})
}

func TestSessionsThatATokenOpensAtOnceFillItsShareExactly(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.MaxSessions, c.Pools[0].Size = 40, 8 }, func(r *rig) {
		var all sync.WaitGroup
		for n := range 30 {
			all.Go(func() {
				_, _ = r.do(r.Context(), driver.Request{Tool: "short", Caller: "ann", Session: driver.SessionID(fmt.Sprint("ann/", n))})
			})
		}
		all.Wait()
		if open := len(r.sessionsOf()); open != 20 {
			r.Errorf("%d sessions are open", open)
		}
	})
}

// waitingJobs is a store of jobs in which only the session "planned" has one, for later.
type waitingJobs struct {
	jobs.Stored

	hasRun atomic.Bool
}

func (*waitingJobs) HasDueJob(context.Context, driver.SessionID) bool { return false }

func (w *waitingJobs) MayHaveJob(_ context.Context, id driver.SessionID) bool {
	return id == "planned" && !w.hasRun.Load()
}

func TestIdleSessionIsKeptWhileAStopWaitsForIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		stored := &waitingJobs{}
		r := newRig(t, func(c *host.Config, _ *drivertest.Launcher) {
			c.Pools[0].Heartbeat = rarely
			c.StoredJobs = func(*host.Host, jobs.Lookups) jobs.Stored { return stored }
		})
		r.must(driver.Request{Tool: "echo", Session: "planned"})
		r.must(driver.Request{Tool: "echo", Session: "other"})
		r.wantListed("other! planned")
		time.Sleep(day)
		r.wantHomes(0)
		if d, err := r.SessionDetails(t.Context(), "planned"); err != nil || !d.ExpiresAt.IsZero() || len(r.sessionsOf()) != 1 {
			t.Errorf("details %+v, error %v; sessions %+v", d, err, r.sessionsOf())
		}
		stored.hasRun.Store(true)
		time.Sleep(61 * time.Minute)
		r.wantListed("")
	})
}

func TestLocalSessionWaitsForCheckpointsOnlyIfTheKnobIsSet(t *testing.T) {
	t.Parallel()
	for _, isSet := range []bool{false, true} {
		durability := func(c *host.Config) { c.Pools[0].Memory = checkpoint.Settings{Sync: true, LocalAsync: !isSet} }
		k := &keeping{hasNoHooks: true, onMemory: func(string, driver.WorkerID) error { return errdefs.New(errdefs.HostUnreachable, "cut off") }}
		inBubbleNow(t, keptIn(registry.NewLocal(0), k, durability), func(r *rig) {
			r.fails(driver.Request{Tool: "say_to_memory", Session: "ordinary"}, errdefs.HostUnreachable)
			_, err := r.do(r.Context(), driver.Request{Tool: "say_to_memory", Session: "local", Availability: driver.AvailabilityLocal})
			if (err != nil) != isSet {
				r.Errorf("with the knob set %t, a local session's call ends with %v", isSet, err)
			}
		})
	}
}

func TestIdleLocalSessionWithDataStaysInItsWorker(t *testing.T) {
	registry := registry.NewLocal(0)
	inBubbleForDays(t, keptIn(registry, &keeping{}), func(r *rig) {
		for id, text := range map[driver.SessionID]string{"saved": "tea", "empty": "", "state": ""} {
			r.must(driver.Request{Tool: "say", Session: id, Payload: []byte(text), Availability: driver.AvailabilityLocal})
		}
		r.giveState(registry, "state")
		r.must(driver.Request{Tool: "say_to_memory", Session: "memory", Availability: driver.AvailabilityLocal})
		time.Sleep(day)
		r.wantListed("memory saved state")
		r.wantHomes(3)
		if h, err := r.tell("say", "saved", "!"); err != nil || h.Carried != "tea!" {
			r.Errorf("the session has %+v, error %v", h, err)
		}
	})
}
