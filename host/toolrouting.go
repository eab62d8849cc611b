package host

import (
	"context"
	"iter"
	"maps"
	"slices"
	"sort"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/nearest"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

// routeByTool runs a call without a session, or one whose session doesn't exist yet. If
// this node has the tool, the call runs here, even while the pool is starting. Otherwise it
// runs on a node that offers the tool.
func (r *routes) routeByTool(wait, ctx context.Context, c *Call, accepted bool) (node string, err error) {
	if c.req.Named || c.req.Tool == driver.Result {
		return r.routeByID(wait, ctx, c, accepted)
	}
	if c.wasRemote() {
		return r.routeToOthers(wait, ctx, c, nil, accepted)
	}
	missing := c.resolveTarget(wait)
	switch {
	case missing == nil && r.spills(ctx, c):
		return r.spill(wait, ctx, c, accepted)
	case missing == nil:
		return "", r.host.openHere(wait, ctx, c, accepted)
	case !mayBeElsewhere(missing):
		return "", missing
	}
	return r.routeToOthers(wait, ctx, c, missing, accepted)
}

// routeToOthers forwards the call to a node that offers its tool. missing is the reason why
// it can't run here; nil: it can, if no other node offers the tool.
func (r *routes) routeToOthers(wait, ctx context.Context, c *Call, missing error, accepted bool) (node string, err error) {
	offers, err := r.offers(c.req)
	switch {
	case err != nil:
		return "", err
	case len(offers) > 0:
		return r.tryEachOffer(wait, ctx, c, offers, accepted)
	case missing != nil:
		return "", r.notAnywhere(c.req, missing)
	}
	return "", r.runHere(wait, ctx, c, accepted)
}

// mayBeElsewhere reports whether another node may have the pool or tool that this one
// lacks.
func mayBeElsewhere(err error) bool {
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest would be the same there
	case errdefs.PoolNotFound, errdefs.ToolNotFound, errdefs.StartFailed, errdefs.PoolStarting:
		return true
	}
	return false
}

// mayTryNext reports whether a node has refused a call that another node may take.
func mayTryNext(err error) bool {
	if errdefs.MayHaveRun(err) {
		return false
	}
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest would be the same elsewhere
	case errdefs.HostUnreachable, errdefs.Draining, errdefs.NodeRemoved, errdefs.Fenced, errdefs.CircuitOpen, errdefs.QueueFull, errdefs.NoWorkers:
		return true
	}
	return mayBeElsewhere(err)
}

// tryEachOffer forwards the call to one of the nodes that offer its tool, and to the next
// one when that refuses it. The first node is a different one each time.
func (r *routes) tryEachOffer(wait, ctx context.Context, c *Call, offers []driver.NodeTool, accepted bool) (node string, err error) {
	first := r.nextOffer.Add(1)
	for i := range offers {
		t := offers[(first+uint64(i))%uint64(len(offers))]
		node = t.Node
		err = r.forward(wait, ctx, c, forwardTarget{node: t.Node, pool: t.Pool, accepted: accepted})
		if err == nil || !mayTryNext(err) || wait.Err() != nil {
			return node, err
		}
	}
	return node, err
}

// lacksDisk reports whether this node's registry takes no new sessions.
func (r *routes) lacksDisk() bool {
	disk, ok := r.host.cfg.Registry.(interface{ DiskTrouble() error })
	return ok && disk.DiskTrouble() != nil
}

// spills reports whether another node should run the call: it opens a session while this node's
// disk is full, or so many calls wait in its pool. Other calls of sessions stay, and so do nested calls, which go first in the queue.
func (r *routes) spills(ctx context.Context, c *Call) bool {
	p := c.target.pool
	if p != nil && !c.spilled && c.req.Session != "" && r.lacksDisk() {
		return true // the session is new, and this node couldn't record it
	}
	if p == nil || c.spilled || c.req.Session != "" || p.Config().Spill == 0 || pool.LineageOf(ctx) != nil {
		return false
	}
	return p.Overloaded()
}

// spill forwards the call to another node with the same pool, once. When that node refuses
// it, the call runs here.
func (r *routes) spill(wait, ctx context.Context, c *Call, accepted bool) (node string, err error) {
	c.spilled = true
	q := c.req
	q.Pool = c.target.pool.Name()
	offers, _ := r.offers(q)
	if len(offers) > 0 {
		t := offers[r.nextOffer.Add(1)%uint64(len(offers))]
		err = r.forward(wait, ctx, c, forwardTarget{node: t.Node, pool: t.Pool, accepted: accepted})
		if err == nil || !mayTryNext(err) || wait.Err() != nil {
			return t.Node, err
		}
	}
	return "", r.host.openHere(wait, ctx, c, accepted)
}

// list returns the tools that the other nodes offer.
func (r *routes) list() []driver.NodeTool {
	if r == nil || r.tools == nil {
		return nil
	}
	return r.tools.NodeTools()
}

// named returns the entries of the list that have this name. The list is sorted by name.
func (r *routes) named(name string) []driver.NodeTool {
	list := r.list()
	from := sort.Search(len(list), func(i int) bool { return list[i].Name >= name })
	to := from
	for to < len(list) && list[to].Name == name {
		to++
	}
	return list[from:to]
}

// offers lists the nodes that offer what a request asks for. When the request names no
// pool, poolOf chooses between a host tool and the tools of pools, and it's an error when
// several pools have a tool of that name.
func (r *routes) offers(q driver.Request) ([]driver.NodeTool, error) {
	found := r.named(q.Tool)
	if len(found) == 0 {
		return nil, nil
	}
	pool := q.Pool
	if pool == "" {
		pool = poolOf(found)
	}
	from := slices.IndexFunc(found, func(t driver.NodeTool) bool { return t.Pool == pool })
	if from < 0 {
		return nil, nil
	}
	found = found[from:]
	if to := slices.IndexFunc(found, func(t driver.NodeTool) bool { return t.Pool != pool }); to >= 0 {
		if q.Pool == "" && pool != "" {
			return nil, ambiguous(q.Tool, []string{pool, found[to].Pool})
		}
		found = found[:to]
	}
	return found, nil
}

// poolOf chooses between tools of one name, sorted by pool, as hostTool does on their own
// node; empty: a host tool.
func poolOf(found []driver.NodeTool) string {
	pool := found[0].Pool
	for _, t := range found {
		switch {
		case found[0].Pool != "" || t.Override:
			return found[0].Pool
		case pool == "":
			pool = t.Pool
		case t.Pool != pool:
			return ""
		}
	}
	return pool
}

// toolOf describes a tool as the catalogue has it, or by its name alone when the catalogue
// doesn't.
func (r *routes) toolOf(name, pool string) *driver.Tool {
	found := r.named(name)
	for i := range found {
		if pool == "" || pool == found[i].Pool {
			return &found[i].Tool
		}
	}
	return &driver.Tool{Name: name}
}

// notAnywhere is the error of a call whose pool or tool no node has. here is the error of
// this node.
func (r *routes) notAnywhere(q driver.Request, here error) error {
	reason := errdefs.ReasonOf(here)
	pools, tools := map[string]bool{}, map[string]bool{}
	for _, t := range r.list() {
		pools[t.Pool] = true
		if q.Pool == "" || q.Pool == t.Pool {
			tools[t.Name] = true
		}
	}
	switch {
	case reason == errdefs.PoolNotFound && pools[q.Pool]:
		return toolNotFound(q.Tool, "pool "+q.Pool, maps.Keys(tools))
	case reason == errdefs.PoolNotFound || reason == errdefs.ToolNotFound:
		return hinted(here, q, pools, tools)
	}
	return here
}

// hinted adds the nearest name that another node has to an error without a hint.
func hinted(err error, q driver.Request, pools, tools map[string]bool) error {
	e := errdefs.Of(err)
	if e.Hint != "" {
		return err
	}
	hint := func(name string, known iter.Seq[string]) string { return nearest.Hint(names.Cut(name), known) }
	if e.Reason == errdefs.PoolNotFound {
		e.Hint = hint(q.Pool, maps.Keys(pools))
	} else {
		e.Hint = hint(q.Tool, maps.Keys(tools))
	}
	return e
}
