package host_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/snakepit-go/snakepit/host"
)

func TestIDRunsOnceWhileMoreNodesGetItsTool(t *testing.T) {
	bubbleOf(t, 3, nil, func(n *nodes) {
		const ids = 20
		var runs atomic.Int64
		for _, id := range []string{"n1", "n2", "n3"} {
			n.offer(id, "charge", func(context.Context, []byte) ([]byte, error) { runs.Add(1); return nil, nil })
			for i := range ids {
				for _, r := range n.rigs {
					r.must(host.Request{Tool: "charge", CallID: fmt.Sprint("order-", i), Named: true})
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

func TestHostToolWithAnIDDoesNotWaitForASessionOfAnotherNode(t *testing.T) {
	bubbleOf(t, 2, nil, func(n *nodes) {
		n.offer("n2", "charge", func(context.Context, []byte) ([]byte, error) { return nil, nil })
		n.opened("a", "n1")
		if took := timed(func() { n.rigs["n2"].must(host.Request{Tool: "charge", Session: "a", CallID: "order", Named: true}) }); took > 0 {
			n.Errorf("it took %s", took)
		}
	})
}
