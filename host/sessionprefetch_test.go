package host_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// holding has one worker, which keeps revocable calls from beginning while it's stalled.
type holding struct {
	driver.Launcher
	driver.Worker

	mu      sync.Mutex
	stalled bool
	held    []heldRun
	ran     []string // the arguments of the tool note
}

// heldRun ends as revoked when its channel is closed.
type heldRun struct {
	driver.Run
	recalled chan struct{}
}

func (r heldRun) Recv(context.Context) (driver.Message, error) {
	<-r.recalled
	return driver.Message{}, driver.ErrRevoked
}
func (r heldRun) Done() <-chan struct{} { return r.recalled }
func (heldRun) End() error              { return driver.ErrRevoked }
func (heldRun) Cancel(error)            {}

func (h *holding) Launch(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (_ driver.Worker, err error) {
	h.Worker, err = h.Launcher.Launch(ctx, spec, serve)
	return h, err
}

func (*holding) CanRevoke() bool      { return true }
func (*holding) RunsWantedCall() bool { return false }

func (h *holding) Start(ctx context.Context, inv driver.Invocation) (driver.Run, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.stalled || !inv.Revocable {
		return h.Worker.Start(ctx, inv)
	}
	h.held = append(h.held, heldRun{recalled: make(chan struct{})})
	return h.held[len(h.held)-1], nil
}

func (h *holding) Recall() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, run := range h.held {
		close(run.recalled)
	}
	h.held, h.stalled = nil, false
}

func (h *holding) configure(c *host.Config, l *drivertest.Launcher) {
	h.Launcher, c.Launcher = l, h
	c.Pools[0].Size, c.Pools[0].AutoPrefetch = 1, true
	l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "note"}, Run: func(_ context.Context, call *drivertest.Call) ([]byte, error) {
		time.Sleep(20 * time.Microsecond)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.ran = append(h.ran, string(call.Payload))
		return nil, nil
	}})
}

var prefetchedSessions = []string{"a", "b", "c"}

func noteIn(session, text string) driver.Request {
	return driver.Request{Tool: "note", Session: driver.SessionID(session), Payload: []byte(session + text), Awaited: true, OtherNodes: true}
}

// stall makes short calls until the pool prefetches, and returns when the worker holds a call of each session.
func (h *holding) stall(r *rig) (calls []<-chan error) {
	var callers sync.WaitGroup
	for _, session := range prefetchedSessions {
		callers.Go(func() {
			for range 300 {
				r.must(noteIn(session, ""))
			}
		})
	}
	callers.Wait()
	h.stalled, h.ran = true, nil
	for _, session := range prefetchedSessions {
		calls = append(calls, r.start(r.Context(), noteIn(session, "1")))
	}
	if len(h.held) != len(prefetchedSessions) {
		r.Fatalf("the worker has %d calls", len(h.held))
	}
	return calls
}

func TestSessionsKeepTheirOrderWhenTheirPrefetchedCallsAreTakenBack(t *testing.T) {
	h := new(holding)
	inBubble(t, h.configure, func(r *rig) {
		calls := h.stall(r)
		for _, session := range prefetchedSessions {
			calls = append(calls, r.start(r.Context(), noteIn(session, "2")))
		}
		if len(h.held) != len(prefetchedSessions) {
			r.Errorf("a session has two calls in its worker")
		}
		h.Recall()
		r.all(calls)
		for _, session := range prefetchedSessions {
			own := slices.DeleteFunc(slices.Clone(h.ran), func(text string) bool { return !strings.HasPrefix(text, session) })
			if !slices.Equal(own, []string{session + "1", session + "2"}) {
				r.Errorf("they ran as %v", h.ran)
			}
		}
	})
}

func TestPrefetchedCallsOfSessionsHaveNotRunWhenTheLeaseEnds(t *testing.T) {
	h := new(holding)
	bubbleOf(t, 1, func(_ string, c *host.Config, l *drivertest.Launcher) { h.configure(c, l) }, func(n *nodes) {
		calls := h.stall(n.rigs["n1"])
		n.members["n1"].SetLease(false)
		n.rigs["n1"].Peer().LeaseEnded()
		for _, call := range calls {
			n.wantError("a call that waited in its worker", <-call, errdefs.Fenced)
		}
		if len(h.ran) > 0 {
			n.Errorf("%v have run", h.ran)
		}
	})
}

func TestEndOfASessionCostsTheWorkerOfItsPrefetchedCallNothing(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*nodes) error{
		"terminated": func(n *nodes) error { return n.rigs["n1"].TerminateSession(n.Context(), "a") },
		"gone from the registry": func(n *nodes) error {
			defer n.rigs["n1"].Peer().OwnerChanged(driver.OwnerChange{Session: driver.Session{ID: "a"}})
			return n.members["n1"].CloseSession(n.Context(), "a", false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := new(holding)
			bubbleOf(t, 1, func(_ string, c *host.Config, l *drivertest.Launcher) { h.configure(c, l) }, func(n *nodes) {
				calls := h.stall(n.rigs["n1"])
				if err := end(n); err != nil {
					n.Error(err)
				}
				n.rigs["n1"].all(calls[1:])
				if err := <-calls[0]; errdefs.MayHaveRun(err) || (err == nil) != slices.Contains(h.ran, "a1") {
					n.Errorf("its call: %v; %v have run", err, h.ran)
				}
				if name == "terminated" && slices.Contains(h.ran, "a1") {
					n.Error("its call has run")
				}
				if workers := n.rigs["n1"].launcher.Workers(); len(workers) != 1 || len(n.rigs["n1"].launcher.Live()) != 1 {
					n.Error("the worker was killed")
				}
			})
		})
	}
}
