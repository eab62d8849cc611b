package host

import (
	"bytes"
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// idLookupWait bounds the wait for a node that doesn't say whether it has an id.
const idLookupWait = 2 * time.Second

// routeByID is routeByTool for calls that must meet the first one with their id. That one is on
// the node that has the id. For a new id all nodes choose the same of those that offer the tool, by
// rendezvous hashing, so calls that come at once meet too. No other node is tried.
func (r *routes) routeByID(wait, ctx context.Context, c *Call, accepted bool) (node string, err error) {
	if c.req.Tool == driver.Result {
		return "", r.findResult(wait, ctx, c, accepted)
	}
	if e, err := r.host.findCall(wait, driver.Request{CallID: c.id}); err != nil {
		return "", err
	} else if e != nil {
		return "", r.runHere(wait, ctx, c, accepted)
	}
	if node := r.nodeWithID(wait, c.id); node != "" {
		return node, r.forward(wait, ctx, c, forwardTarget{node: node, pool: c.req.Pool, accepted: accepted})
	}
	offers, err := r.offers(c.req)
	if err != nil {
		return "", err
	}
	self, _ := r.owners.Self()
	if _, missing := r.host.resolve(wait, c.req); missing == nil || len(offers) == 0 {
		offers = append(slices.Clone(offers), driver.NodeTool{Node: self.Node})
	}
	chosen := slices.MaxFunc(offers, func(a, b driver.NodeTool) int { return bytes.Compare(weight(a.Node, c.id), weight(b.Node, c.id)) })
	if chosen.Node == self.Node {
		return "", r.runHere(wait, ctx, c, accepted)
	}
	return chosen.Node, r.forward(wait, ctx, c, forwardTarget{node: chosen.Node, pool: c.req.Pool, accepted: accepted})
}

// nodeWithID asks all other nodes at once for a named call; empty: none that answers has it. The
// hash alone can't find it, since the nodes that offer a tool change.
func (r *routes) nodeWithID(ctx context.Context, id string) string {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, idLookupWait)
	defer cancel()
	nodes := r.others()
	answers := make(chan string, len(nodes))
	for _, node := range nodes {
		asking.Go(func() {
			if !r.hasID(ctx, node, id) {
				node = ""
			}
			answers <- node
		})
	}
	for range nodes {
		if node := <-answers; node != "" {
			return node
		}
	}
	return ""
}

// hasID asks again while a node that serves can't be reached: the connection to one that has just
// restarted comes a moment later.
func (r *routes) hasID(ctx context.Context, node, id string) bool {
	question := driver.Request{Tool: driver.Result, CallID: id, Named: true, Stream: true, Payload: []byte("0")}
	for {
		run, _, err := r.peers.Open(ctx, node, driver.Forwarded{Request: question, ID: id, From: r.host.cfg.Node})
		if err == nil {
			run.Cancel(context.Canceled) // a request for a result never cancels the call
			return true
		}
		if !ownerChanged(err) || !r.serves(node) || !pool.Sleep(ctx, lookupPauseFirst) {
			return false
		}
	}
}

// others lists the other nodes that serve. One that has just started has ids before it offers tools.
func (r *routes) others() []string {
	if nodes, ok := r.host.cfg.Registry.(driver.NodeLister); ok {
		return nodes.OtherNodes()
	}
	offering := map[string]bool{}
	for _, t := range r.list() {
		offering[t.Node] = true
	}
	return slices.Sorted(maps.Keys(offering))
}

func weight(node, id string) []byte {
	sum := sha256.Sum256([]byte(node + "\x00" + id))
	return sum[:]
}

// findResult looks for a named call here, and then on each other node.
func (r *routes) findResult(wait, ctx context.Context, c *Call, accepted bool) error {
	if c.req.Session != "" && r.host.clock()-c.arrived < rejoinWait {
		return driver.SessionMoved(c.req.Session) // the call may have opened it, and this node doesn't know yet
	}
	err := r.runHere(wait, ctx, c, accepted)
	if errdefs.ReasonOf(err) != errdefs.CallNotFound || !c.req.Named {
		return err
	}
	for _, node := range r.others() {
		if r.forward(wait, ctx, c, forwardTarget{node: node, accepted: accepted}) == nil {
			return nil
		}
	}
	return err
}
