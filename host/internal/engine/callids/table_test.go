package callids_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// oddTime is no multiple of any interval, so a wait that polls would end later.
const oddTime = 1234567 * time.Nanosecond

// rig is a table whose engine answers each call at once.
type rig struct {
	*testing.T
	*callids.Table

	sessions *sessions.Table
	runs     int
	failure  error // of the next run
	leaving  bool
}

func inBubble(t *testing.T, test func(*rig)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var work sync.WaitGroup
		defer work.Wait()
		p := pool.New(pool.Config{Name: "ml"}.WithDefaults(time.Minute), pool.Env{Log: hclog.NewNullLogger()})
		sessions := sessions.New(sessions.Engine{Pool: func(string) *pool.Pool { return p }}, registry.NewLocal(10), nil, 10, 0, hclog.NewNullLogger())
		cfg := callids.Config{ResultTTL: time.Hour, ResultMemory: 1 << 20, ResumeWait: time.Minute, AdoptWait: time.Second, MaxIDs: 10}
		engine := callids.Engine{Go: work.Go, UntilStopping: context.WithCancel, Describe: func(context.Context, driver.Request) (bool, bool) { return true, false }}
		r := &rig{T: t, sessions: sessions}
		engine.Leaving = func() bool { return r.leaving }
		r.Table = callids.New(cfg, engine, sessions)
		defer r.Close()
		test(r)
	})
}

// run is a call that gives its arguments back, or fails.
type run struct {
	callids.Detached

	err error
}

func (r run) Recv(context.Context) (driver.Message, error) {
	return driver.Message{Payload: r.Request.Payload, Last: r.err == nil}, r.err
}
func (r run) Place() driver.Place { return driver.Place{} }
func (r run) Close()              { r.Cancel() }

func (r *rig) call(req driver.Request) (string, error) {
	start := func(_ context.Context, d callids.Detached) (callids.Run, error) {
		r.runs++
		return run{d, r.failure}, nil
	}
	reading, err := r.Open(r.Context(), callids.Caller{Request: req, Deadline: time.Now().Add(time.Minute), Whole: r.Context(), Start: start})
	if err != nil {
		return "", err
	}
	m, err := reading.Recv(r.Context())
	return string(m.Payload), err
}

func charge(arguments string) driver.Request {
	return driver.Request{Tool: "charge", CallID: "order", Named: true, Payload: []byte(arguments)}
}

func TestRepeatedIDGetsTheFirstResultUntilItExpires(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.Settle(r.Context(), nil)
		for _, req := range []driver.Request{charge("a"), charge("a"), {Tool: driver.Result, CallID: "order"}} {
			if got, err := r.call(req); got != "a" || err != nil || r.runs != 1 {
				r.Errorf("%s: got %q, %v after %d runs", req.Tool, got, err, r.runs)
			}
		}
		if _, err := r.call(charge("b")); errdefs.ReasonOf(err) != errdefs.Conflict {
			r.Errorf("with other arguments: %v", err)
		}
		time.Sleep(time.Hour + time.Second)
		if got, err := r.call(charge("b")); got != "b" || err != nil {
			r.Errorf("after result_ttl: %q, %v", got, err)
		}
	})
}

func TestOnlyACallThatNeverRanFreesItsID(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.Settle(r.Context(), nil)
		begun := errdefs.New(errdefs.Draining, "cut short")
		begun.MayHaveRun = true
		wants := []errdefs.Reason{errdefs.Draining, errdefs.Draining, errdefs.OutcomeUnknown}
		for i, failure := range []error{driver.Draining(), begun, nil} {
			r.failure = failure
			if _, err := r.call(charge("a")); errdefs.ReasonOf(err) != wants[i] {
				r.Errorf("with the failure %v: %v", failure, err)
			}
		}
		if r.runs != 2 {
			r.Errorf("%d runs, want the refused one and one more", r.runs)
		}
	})
}

func TestLookupEndsAtTheMomentThatAWorkerListsTheID(t *testing.T) {
	inBubble(t, func(r *rig) {
		began := time.Now()
		time.AfterFunc(oddTime, func() {
			r.Resume(pool.Kept{Calls: []driver.KeptCall{{ID: "kept", Until: began.Add(time.Minute)}}, Grants: []*pool.Grant{nil}})
		})
		time.AfterFunc(2*oddTime, func() { r.Settle(r.Context(), nil) })
		if found, err := r.Has(r.Context(), "kept"); !found || time.Since(began) != oddTime {
			r.Errorf("a listed id: %v, %v after %s", found, err, time.Since(began))
		}
		if found, err := r.Has(r.Context(), "other"); found || time.Since(began) != 2*oddTime {
			r.Errorf("an unknown id: %v, %v after %s", found, err, time.Since(began))
		}
	})
}

type stoppedWorker struct{ driver.Worker }

func (stoppedWorker) Start(context.Context, driver.Invocation) (driver.Run, error) {
	return nil, driver.Draining()
}

func TestResultOfAReplacedWorkerIsUnknownAndItsCallDoesNotRunAgain(t *testing.T) {
	inBubble(t, func(r *rig) {
		kept := driver.KeptCall{ID: "order", Tool: "charge", Named: true, Until: time.Now().Add(time.Minute)}
		r.Resume(pool.Kept{Worker: stoppedWorker{}, Calls: []driver.KeptCall{kept}, Grants: []*pool.Grant{nil}})
		for range 2 {
			if _, err := r.call(charge("a")); errdefs.ReasonOf(err) != errdefs.OutcomeUnknown || r.runs > 0 {
				r.Errorf("%v after %d runs", err, r.runs)
			}
		}
	})
}

func TestResultOfAWorkerThatIsLeftToTheNextHostIsNotTakenForLost(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.leaving = true
		kept := driver.KeptCall{ID: "order", Tool: "charge", Named: true, Until: time.Now().Add(time.Minute)}
		r.Resume(pool.Kept{Worker: stoppedWorker{}, Calls: []driver.KeptCall{kept}, Grants: []*pool.Grant{nil}})
		if _, err := r.call(charge("a")); errdefs.ReasonOf(err) != errdefs.Draining {
			r.Error(err)
		}
	})
}

func TestStuckWorkerHoldsSessionsUpForOneSecond(t *testing.T) {
	inBubble(t, func(r *rig) {
		began := time.Now()
		for range 2 {
			if err := r.AwaitResumed(r.Context(), "s"); err != nil || time.Since(began) != time.Second {
				r.Errorf("%v after %s", err, time.Since(began))
			}
		}
	})
}

func TestWaitForASessionEndsAtTheMomentThatTheNodeGetsIt(t *testing.T) {
	inBubble(t, func(r *rig) {
		began, never := time.Now(), func() bool { return false }
		time.AfterFunc(oddTime, func() {
			r.sessions.Own(driver.Session{ID: "s", Pool: "ml"})
			r.OwnersChanged()
		})
		if s := r.AwaitSession(r.Context(), "s", never); s == nil || time.Since(began) != oddTime {
			r.Errorf("got %v after %s", s, time.Since(began))
		}
		if s := r.AwaitSession(r.Context(), "other", never); s != nil {
			r.Errorf("got %v for a session that never comes", s)
		}
	})
}

func TestProofNeedsEverySurvivorAndAnIDThatThisHostNeverGot(t *testing.T) {
	inBubble(t, func(r *rig) {
		horizonOf := func(id string) time.Duration {
			_, err := r.call(driver.Request{Tool: driver.Result, ResumedTool: "charge", CallID: id})
			return errdefs.Of(err).Horizon
		}
		r.ExpectSurvivors(2, time.Now().Add(-time.Minute))
		r.Settle(r.Context(), nil)
		r.Note("seen")
		r.Resume(pool.Kept{Since: time.Now().Add(-10 * time.Second)})
		withOneMissing := horizonOf("lost")
		r.Resume(pool.Kept{Since: time.Now().Add(-time.Hour)})
		if got, want := []time.Duration{withOneMissing, horizonOf("lost"), horizonOf("seen")}, []time.Duration{0, 10 * time.Second, 0}; !slices.Equal(got, want) {
			r.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestAllNodesChooseTheSameNodeForAnID(t *testing.T) {
	t.Parallel()
	chosen := map[string]bool{}
	for _, id := range []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"} {
		node := callids.Choose([]string{"n1", "n2", "n3"}, id)
		chosen[node] = true
		if other := callids.Choose([]string{"n3", "n1", "n2"}, id); other != node {
			t.Errorf("%s goes to %s and to %s", id, node, other)
		}
	}
	if len(chosen) != 3 {
		t.Errorf("all ids go to %v", chosen)
	}
}

func TestResumedCallGetsNoResultOfAnotherCallWithItsID(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.Settle(r.Context(), nil)
		_, _ = r.call(charge("a"))
		for _, c := range []struct {
			tool, arguments string
			named           bool
			want            errdefs.Reason
		}{{"charge", "a", true, ""}, {"charge", "b", true, errdefs.Conflict}, {"charge", "0", false, ""}, {"refund", "0", false, errdefs.Conflict}} {
			_, err := r.call(driver.Request{Tool: driver.Result, CallID: "order", ResumedTool: c.tool, ResumedNamed: c.named, Payload: []byte(c.arguments)})
			if errdefs.ReasonOf(err) != c.want {
				r.Errorf("%+v: %v", c, err)
			}
		}
	})
}

func TestRestOfAnUnknownStreamRunsNothing(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.Settle(r.Context(), nil)
		rest := charge("a")
		rest.Stream, rest.Skip = true, 3
		if _, err := r.call(rest); errdefs.ReasonOf(err) != errdefs.OutcomeUnknown || r.runs > 0 {
			r.Errorf("%v after %d runs", err, r.runs)
		}
	})
}

func TestCopyOfAResultStandsInForItsReplacedWorker(t *testing.T) {
	inBubble(t, func(r *rig) {
		kept := driver.KeptCall{ID: "order", Tool: "charge", Named: true, Until: time.Now().Add(time.Minute)}
		r.Resume(pool.Kept{Worker: stoppedWorker{}, Calls: []driver.KeptCall{kept}, Grants: []*pool.Grant{nil}})
		r.Kept().Add(replicated.ClaimKeyOf("order"), &keptresults.Result{Tool: "charge", Result: []byte("paid"), Copy: true}, time.Minute)
		if got, err := r.call(driver.Request{Tool: driver.Result, CallID: "order"}); got != "paid" {
			r.Errorf("%q, %v", got, err)
		}
	})
}

// oneClaim is a registry that knows one claim, and takes no others.
type oneClaim struct {
	replicated.ClaimRegistry

	claim replicated.Claim
}

func (c oneClaim) Find(replicated.ClaimKey) replicated.Claim { return c.claim }

func TestResultOfARunWhoseClaimWasReplacedIsNotGiven(t *testing.T) {
	isLocal := func(context.Context, driver.Request) bool { return true }
	inBubble(t, func(r *rig) {
		for claim, want := range map[replicated.Claim]string{{}: "first", {Ticket: 7, Digest: 2}: "first", {Ticket: 8}: "first", {Ticket: 8, Digest: 2}: ""} {
			r.Table = callids.New(callids.Config{ResultMemory: 1 << 20, Claims: oneClaim{claim: claim}}, callids.Engine{IsLocal: isLocal}, r.sessions)
			r.Kept().Add(replicated.ClaimKeyOf("order"), &keptresults.Result{Result: []byte("first"), Run: 7}, time.Hour)
			if got, err := r.call(driver.Request{Tool: driver.Result, CallID: "order"}); got != want {
				r.Errorf("with %+v: %q, %v", claim, got, err)
			}
			r.Kept().Stop()
		}
	})
}
