package host_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestIDRunsOnceWhileMoreNodesGetItsTool(t *testing.T) {
	bubbleOf(t, 3, nil, func(n *nodes) {
		const ids = 20
		var runs atomic.Int64
		for _, id := range []string{"n1", "n2", "n3"} {
			n.offer(id, "charge", func(context.Context, []byte) ([]byte, error) { runs.Add(1); return nil, nil })
			for i := range ids {
				for _, r := range n.rigs {
					r.must(driver.Request{Tool: "charge", CallID: fmt.Sprint("order-", i), Named: true})
				}
			}
		}
		if runs.Load() != ids {
			n.Errorf("%d ids ran %d times", ids, runs.Load())
		}
		for id, r := range n.rigs {
			if refused := r.Status().Refused; len(refused) > 0 {
				n.Errorf("%s counts the questions of the others as failed calls: %v", id, refused)
			}
		}
	})
}

func TestRepeatedIDWaitsAMomentForANodeThatIsNotReached(t *testing.T) {
	bubbleOf(t, 2, nil, func(n *nodes) {
		var runs atomic.Int64
		charge := func(context.Context, []byte) ([]byte, error) { runs.Add(1); return nil, nil }
		call := func(via string) {
			for i := range 10 {
				n.members["n1"].SetReachable(via == "n1")
				after(n.T, 500*time.Millisecond, func() { n.members["n1"].SetReachable(true) })
				n.rigs[via].must(driver.Request{Tool: "charge", CallID: fmt.Sprint("order-", i), Named: true})
			}
		}
		n.offer("n1", "charge", charge)
		call("n1")
		n.offer("n2", "charge", charge)
		call("n2")
		if runs.Load() != 10 {
			n.Errorf("10 ids ran %d times", runs.Load())
		}
	})
}

func TestHostToolWithAnIDDoesNotWaitForASessionOfAnotherNode(t *testing.T) {
	bubbleOf(t, 2, nil, func(n *nodes) {
		n.offer("n2", "charge", func(context.Context, []byte) ([]byte, error) { return nil, nil })
		n.opened("a", "n1")
		if took := timed(func() { n.rigs["n2"].must(driver.Request{Tool: "charge", Session: "a", CallID: "order", Named: true}) }); took > 0 {
			n.Errorf("it took %s", took)
		}
	})
}

func TestRefusalThatAToolReturnsIsTheResultOfItsID(t *testing.T) {
	runs, reason := 0, errdefs.RateLimited
	change := func(_ *host.Config, l *drivertest.Launcher) {
		l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "charge"}, Run: func(context.Context, *drivertest.Call) ([]byte, error) {
			runs++
			return nil, errdefs.New(reason, "by the bank")
		}})
	}
	inBubble(t, change, func(r *rig) {
		for range 2 {
			r.wantRan(r.fails(driver.Request{Tool: "charge", CallID: "order", Named: true}, errdefs.RateLimited), true)
		}
		reason = errdefs.Draining
		r.fails(driver.Request{Tool: "charge", CallID: "other", Named: true}, errdefs.Draining)
		r.fails(driver.Request{Tool: "charge", CallID: "other", Named: true}, errdefs.OutcomeUnknown)
		reason = errdefs.WorkerHung
		for range 2 {
			r.fails(driver.Request{Tool: "charge", CallID: "third", Named: true}, errdefs.WorkerHung)
		}
		if runs != 3 {
			r.Errorf("%d runs", runs)
		}
	})
}

func TestCallWithAnIDHasTheSpansOfAnyCall(t *testing.T) {
	tracer := tracing.NewTracer(1)
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.Tracer = tracer }, func(r *rig) {
		r.must(driver.Request{Tool: "echo", CallID: "order", Named: true})
		r.settled()
		var got []string
		for _, span := range tracer.Take() {
			got = append(got, span.Name)
			if span.Name == "echo" && !strings.Contains(fmt.Sprint(span.Attributes), "snakepit.pool") {
				r.Error(span.Attributes)
			}
		}
		if slices.Sort(got); fmt.Sprint(got) != "[echo queue run]" {
			r.Error(got)
		}
	})
}
