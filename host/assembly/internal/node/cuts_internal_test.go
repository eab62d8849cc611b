package node

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// scriptedPeer is the view of a leader, whose only peer is as script says at each time.
type scriptedPeer struct {
	began  time.Time
	script func(at time.Duration) members.Node
}

func (s scriptedPeer) View() members.Cluster {
	return members.Cluster{Self: "self", Leader: "self", Nodes: []members.Node{s.script(time.Since(s.began))}}
}

func (s scriptedPeer) Dial(context.Context, string) (grpc.ClientConnInterface, error) {
	if s.script(time.Since(s.began)).Answers {
		return &grpc.ClientConn{}, nil
	}
	return nil, errdefs.New(errdefs.HostUnreachable, "no answer")
}

func TestOnlyANodeThatRenewsItsLeaseWithoutAnsweringIsCutOff(t *testing.T) {
	const back, reconnect = 5 * time.Second, 750 * time.Millisecond
	for name, tc := range map[string]struct {
		meanwhile func(n *members.Node, at time.Duration)
		isCut     bool
	}{
		"cut":                        {func(*members.Node, time.Duration) {}, true},
		"stalled":                    {func(n *members.Node, at time.Duration) { n.Renewed = &at }, false},
		"down":                       {func(n *members.Node, _ time.Duration) { n.Status, n.Renewed = "down", nil }, false},
		"pausing":                    {func(n *members.Node, _ time.Duration) { n.Status = "pausing" }, false},
		"restarting again and again": {func(n *members.Node, at time.Duration) { n.Incarnation = 1 + uint64(at/reconnect) }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			script := func(at time.Duration) members.Node {
				n := members.Node{ID: "peer", Status: "up", Renewed: new(time.Duration), Answers: at > back+reconnect}
				if at < back {
					tc.meanwhile(&n, at)
				}
				return n
			}
			c := newCuts(scriptedPeer{time.Now(), script}, cluster.TimingLAN, hclog.NewNullLogger())
			var running sync.WaitGroup
			t.Cleanup(running.Wait)
			running.Go(func() { c.run(t.Context()) })
			var err error
			wasCut := false
			for range 200 {
				time.Sleep(back / 100)
				_, err = c.dial(t.Context(), "peer")
				wasCut = wasCut || errors.Is(err, calls.ErrCutOff)
			}
			if wasCut != tc.isCut || err != nil {
				t.Errorf("%s: counted as cut off: %t; after its return: %v", name, wasCut, err)
			}
		})
	}
}

// thirdNode is the view of a leader that is cut from the node "peer", and reaches the node "third".
type thirdNode struct {
	grpc.ClientConnInterface
	grpc.ClientStream

	relays *atomic.Bool
}

func (thirdNode) View() members.Cluster {
	return members.Cluster{Self: "self", Leader: "self", Nodes: []members.Node{
		{ID: "self", Status: "up"}, {ID: "peer", Status: "up", Renewed: new(time.Duration)}, {ID: "third", Status: "up"},
	}}
}

func (v thirdNode) Dial(_ context.Context, id string) (grpc.ClientConnInterface, error) {
	if id != "third" {
		return nil, errdefs.New(errdefs.HostUnreachable, "no answer")
	}
	return v, nil
}

func (v thirdNode) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	if !v.relays.Load() {
		return nil, errors.New("it's of an earlier release, or is cut off too")
	}
	return v, nil
}

func (thirdNode) SendMsg(any) error { return nil }
func (thirdNode) RecvMsg(any) error { return nil }

func TestNodeThatIsCutOffIsDialledThroughAThirdNodeWhileOneRelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		view := thirdNode{relays: new(atomic.Bool)}
		c := newCuts(view, cluster.TimingLAN, hclog.NewNullLogger())
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		running.Go(func() { c.run(t.Context()) })
		sentIntoCut := calls.AboutRequestSentAt(t.Context(), time.Now())
		_, _ = c.dial(t.Context(), "peer")
		for _, relays := range []bool{true, false, true} {
			view.relays.Store(relays)
			time.Sleep(2 * cutAfter)
			conn, err := c.dial(calls.AboutRequestSentAt(t.Context(), time.Now()), "peer")
			if _, isRelayed := conn.(relayConn); isRelayed != relays || errors.Is(err, calls.ErrCutOff) == relays {
				t.Errorf("a third node relays: %t; got %T and %v", relays, conn, err)
			}
			if _, err := c.dial(sentIntoCut, "peer"); !errors.Is(err, calls.ErrCutOff) {
				t.Errorf("a request that was sent into the cut gets %v", err)
			}
		}
	})
}
