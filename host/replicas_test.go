package host_test

import (
	"context"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// offerAsReplica offers the tool lookup as a client does, and returns the replica's name.
func (r *rig) offerAsReplica(f func(context.Context, []byte) ([]byte, error)) string {
	r.Helper()
	name := r.NewReplica()
	if _, err := r.Offer(host.HostTool{Tool: driver.Tool{Name: "lookup"}, Exposed: true, Replica: name, Func: f}); err != nil {
		r.Fatal(err)
	}
	return name
}

func TestHostToolFindsTheReplicaOfTheOuterCallOnAnyNode(t *testing.T) {
	named := func(id string, c *host.Config, _ *drivertest.Launcher) { c.Node = "name of " + id }
	bubbleOf(t, 3, named, func(n *nodes) {
		wantAnswer := func(node, replica, want string) {
			n.Helper()
			if got := string(n.rigs[node].must(driver.Request{Tool: "ask", Payload: []byte("lookup"), Replica: replica})); got != want {
				n.Errorf("a worker of %s has got %q, want %q", node, got, want)
			}
		}
		replicas := map[string]string{"a": n.rigs["n2"].offerAsReplica(says("a"))}
		wantAnswer("n1", replicas["a"], "a") // n1 hasn't heard of the offer yet
		replicas["b"], replicas["c"] = n.rigs["n2"].offerAsReplica(says("b")), n.rigs["n1"].offerAsReplica(says("c"))
		time.Sleep(10 * time.Second)
		for want, replica := range replicas {
			for node := range n.rigs {
				wantAnswer(node, replica, want)
			}
		}
		n.members["n2"].SetReachable(false)
		wantAnswer("n1", replicas["a"], "c")
		wantAnswer("n3", replicas["a"], "c")
	})
}

func TestCallThatNoReplicaOfANodeBeginsGoesToAnotherNode(t *testing.T) {
	bubbleOf(t, 3, nil, func(n *nodes) {
		leaving := n.rigs["n1"].offerAsReplica(func(context.Context, []byte) ([]byte, error) {
			return nil, errdefs.Wrap(errdefs.ToolNotFound, host.ErrNotBegun, "the tool was withdrawn")
		})
		n.rigs["n2"].offerAsReplica(says("stays"))
		time.Sleep(10 * time.Second)
		for node, r := range n.rigs {
			for _, tool := range []string{"ask", "lookup"} {
				if got := string(r.must(driver.Request{Tool: tool, Payload: []byte("lookup"), Replica: leaving})); got != "stays" {
					n.Errorf("%s on %s: %q", tool, node, got)
				}
			}
		}
	})
}

func TestClientIsNoReplicaOfTheHostsOwnProgram(t *testing.T) {
	bubbleOf(t, 1, nil, func(n *nodes) {
		r := n.rigs["n1"]
		r.offer("own", true, says("own"))
		r.offerAsReplica(says("client"))
		for name, replica := range map[string]string{"own": r.NewReplica(), "lookup": ""} {
			_, err := r.Offer(host.HostTool{Tool: driver.Tool{Name: name}, Exposed: true, Replica: replica, Func: says("")})
			r.wantReason(err, errdefs.Exists)
		}
	})
}
