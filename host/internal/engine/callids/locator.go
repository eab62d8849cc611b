package callids

import (
	"bytes"
	"context"
	"crypto/sha256"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// lookupWait bounds the wait for a node that doesn't say whether it has an id.
	lookupWait = 2 * time.Second
	// lookupRetry is the pause before a node that can't be reached is asked again.
	lookupRetry = 10 * time.Millisecond
)

// Locator finds the node of a cluster that has an id.
type Locator struct {
	Self    string // this node's name
	Peers   driver.Peers
	Others  func() []string        // lists the other nodes that serve
	Members func() []string        // lists the other nodes, also those that are down
	Serves  func(node string) bool // reports whether another node may own sessions
}

// Find asks all other nodes at once for a named call. It returns "" if no node that answers has the
// id. [Choose] alone can't find the call, since the nodes that offer a tool change.
func (l Locator) Find(ctx context.Context, id string) string {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	nodes := l.Others()
	answers := make(chan string, len(nodes))
	for _, node := range nodes {
		asking.Go(func() {
			if l.has(ctx, node, id) {
				answers <- node
			} else {
				answers <- ""
			}
		})
	}
	for range nodes {
		if node := <-answers; node != "" {
			return node
		}
	}
	return ""
}

// has asks a node for an id. It asks again while a node that serves can't be reached, because the
// connection to a restarted node comes a moment after its start.
func (l Locator) has(ctx context.Context, node, id string) bool {
	question := calls.Ask(calls.Locate, id)
	for {
		run, _, err := l.Peers.Open(ctx, node, driver.Forwarded{Request: question, ID: id, From: l.Self})
		if err == nil {
			run.Cancel(context.Canceled) // a request for a result never cancels the call
			return true
		}
		if !calls.OwnerChanged(err) || !l.Serves(node) {
			return false
		}
		if !sleep.For(ctx, lookupRetry) {
			return false
		}
	}
}

// Choose picks the node that runs a call with a new id, by rendezvous hashing. All nodes pick the
// same one, so calls that arrive at different nodes at once still meet. nodes must not be empty.
func Choose(nodes []string, id string) string {
	return slices.MaxFunc(nodes, func(a, b string) int { return bytes.Compare(weight(a, id), weight(b, id)) })
}

func weight(node, id string) []byte {
	sum := sha256.Sum256([]byte(node + "\x00" + id))
	return sum[:]
}
