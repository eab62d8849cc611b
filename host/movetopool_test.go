package host_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// withCanary is stateful with a second pool of the same tools.
func withCanary(c *host.Config, l *drivertest.Launcher) {
	stateful(c, l)
	canary := c.Pools[0]
	canary.Name = "canary"
	c.Pools = append(c.Pools, canary)
}

// mustMoveToPool moves the session a.
func (r *rig) mustMoveToPool(to, wantFrom string) {
	r.Helper()
	if from, err := r.MoveSessionToPool(r.Context(), "a", to); err != nil || from != wantFrom {
		r.Errorf("to %s: from %q, %v; want from %s", to, from, err, wantFrom)
	}
}

// wantCallIn calls the session a, by each name of a pool and by none.
func (r *rig) wantCallIn(pool string) {
	r.Helper()
	for _, named := range []string{"", "ml", "canary"} {
		call, err := r.Open(r.Context(), driver.Request{Tool: "echo", Session: "a", Pool: named})
		if err != nil {
			r.Fatalf("naming %q: %v", named, err)
		}
		if _, err := call.Recv(r.Context()); err != nil || !strings.HasPrefix(string(call.Worker()), pool+"-") {
			r.Errorf("naming %q: ran in %s, %v; want %s", named, call.Worker(), err, pool)
		}
	}
}

func TestSessionGoesToAnotherPoolAndBackWithItsState(t *testing.T) {
	inBubble(t, withCanary, func(r *rig) {
		first := r.setting("set", "a", "before")
		first.Pool = "ml"
		r.must(first)
		r.fails(driver.Request{Tool: "echo", Session: "a", Pool: "canary"}, errdefs.InvalidArguments)
		r.mustMoveToPool("canary", "ml")
		r.mustMoveToPool("canary", "canary")
		r.wantCallIn("canary")
		r.must(r.setting("set", "a", "there"))
		r.mustMoveToPool("ml", "canary")
		r.wantCallIn("ml")
		r.wantStateOf("a", map[string]string{"before": "a", "there": "a"})

		_, err := r.MoveSessionToPool(r.Context(), "a", "missing")
		r.wantReason(err, errdefs.PoolNotFound)
		_, err = r.MoveSessionToPool(r.Context(), "nobody", "canary")
		r.wantReason(err, errdefs.SessionNotFound)
	})
}

func TestCallsThatWaitBehindAMoveFollowTheirSessionToItsPool(t *testing.T) {
	inBubble(t, withCanary, func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "a", Pool: "ml"})
		running := r.start(r.Context(), r.setting("late", "a", "running"))
		moved := make(chan error, 1)
		go func() {
			_, err := r.MoveSessionToPool(r.Context(), "a", "canary")
			moved <- err
		}()
		synctest.Wait()
		named := r.setting("set", "a", "named")
		named.CallID, named.Named, named.Pool = "key", true, "ml"
		for _, ended := range []<-chan error{running, moved, r.start(r.Context(), r.setting("set", "a", "later")), r.start(r.Context(), named)} {
			if err := <-ended; err != nil {
				r.Fatal(err)
			}
		}
		r.wantCallIn("canary")
		r.wantStateOf("a", map[string]string{"running": "a", "later": "a", "named": "a"})
	})
}

func TestSessionOfARemovedPoolMovesToAnother(t *testing.T) {
	var stable []pool.Config
	change := func(c *host.Config, l *drivertest.Launcher) {
		withCanary(c, l)
		stable = c.Pools[:1]
	}
	inBubble(t, change, func(r *rig) {
		first := r.setting("set", "a", "before")
		first.Pool = "canary"
		r.must(first)
		if err := r.ChangePools(r.Context(), stable); err != nil {
			r.Fatal(err)
		}
		r.mustMoveToPool("ml", "canary")
		r.must(driver.Request{Tool: "echo", Session: "a", Pool: "ml"})
		r.fails(driver.Request{Tool: "echo", Session: "a", Pool: "canary"}, errdefs.PoolNotFound)
		r.wantStateOf("a", map[string]string{"before": "a"})
	})
}

func TestAnyNodeMovesASessionToAnotherPoolOfItsOwner(t *testing.T) {
	bubbleOf(t, 2, func(_ string, c *host.Config, l *drivertest.Launcher) { withCanary(c, l) }, func(n *nodes) {
		n.rigs["n1"].must(driver.Request{Tool: "echo", Session: "a", Pool: "ml"})
		n.rigs["n2"].mustMoveToPool("canary", "ml")
		for _, r := range n.rigs {
			r.wantCallIn("canary")
		}
		n.rigs["n1"].mustMoveToPool("ml", "canary")
		n.rigs["n2"].wantCallIn("ml")
	})
}
