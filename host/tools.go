package host

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/toolcatalog"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// FindTool returns the tool that a request would run, here or on another node. It blocks while the pool
// starts, until the deadline of ctx or for call_timeout, and fails as [Host.Open] does without the tool.
func (h *Host) FindTool(ctx context.Context, r driver.Request) (driver.Tool, error) {
	t, err := h.findTarget(ctx, r)
	return t.Tool, err
}

func (h *Host) findTarget(ctx context.Context, r driver.Request) (jobs.Target, error) {
	if err := r.Validate(); err != nil {
		return jobs.Target{}, err
	}
	bounded := new(callContext)
	bounded.bound(ctx, time.Now(), h.of(r.Stream))
	defer bounded.end()
	t, missing := h.resolver.resolve(bounded, r) //nolint:contextcheck // it's within ctx
	if missing == nil {
		return t.describe(), nil
	}
	if !calls.MayBeElsewhere(missing) {
		return jobs.Target{}, missing
	}
	offers, err := h.catalog.Offers(r)
	if len(offers) == 0 {
		return jobs.Target{}, cmp.Or(err, missing)
	}
	return jobs.Target{OfferedTool: offers[0].OfferedTool}, nil
}

// Tools lists the tools that can be called, sorted by name, then pool: those of one pool,
// or with an empty name those of all pools and of the host. A pool that has never had a
// worker has none yet.
//
// Among several nodes it's one catalogue of them all. It lists each pool's tools once: as
// this node has them, if it does.
func (h *Host) Tools(pool string) []driver.OfferedTool {
	list := slices.DeleteFunc(h.ownTools(pool), toolcatalog.IsRelay)
	others := h.catalog.All()
	if len(others) == 0 {
		return list
	}
	known := map[[2]string]bool{}
	for _, t := range list {
		known[[2]string{t.Name, t.Pool}] = true
	}
	for _, t := range others {
		if key := [2]string{t.Name, t.Pool}; (pool == "" || pool == t.Pool) && !known[key] && !toolcatalog.IsRelay(t.OfferedTool) {
			list = append(list, t.OfferedTool)
			known[key] = true
		}
	}
	toolcatalog.Sort(list)
	return list
}

// ownTools is Tools for this node alone.
func (h *Host) ownTools(pool string) []driver.OfferedTool {
	list := []driver.OfferedTool{}
	if pool == "" {
		for _, t := range h.tools.All() {
			list = append(list, driver.OfferedTool{Tool: t.Tool, Exposed: t.Exposed, Override: !t.Yields})
		}
	}
	for _, p := range h.pools.Serving() {
		if t := p.Tools(); t != nil && (pool == "" || pool == p.Name()) {
			for tool := range t.All() {
				list = append(list, driver.OfferedTool{Tool: h.described(p.Config(), *tool), Pool: p.Name()})
			}
		}
	}
	toolcatalog.Sort(list)
	return list
}

func (h *Host) othersTools() (tools []driver.OfferedTool) {
	for _, t := range h.catalog.All() {
		tools = append(tools, t.OfferedTool)
	}
	return tools
}

// Relays names the host tools by which the MCP servers of the other nodes are reached. [Host.Tools] leaves
// such tools out. Relays reads memory alone.
func (h *Host) Relays() (names []string) {
	for _, t := range h.catalog.All() {
		if toolcatalog.IsRelay(t.OfferedTool) {
			names = append(names, t.Name)
		}
	}
	return names
}

// StartingPools names the pools whose tools [Host.Tools] doesn't list yet, because their first worker is
// still starting. It leaves out a pool that can't start, and one whose tools another node offers.
func (h *Host) StartingPools() (names []string) {
	for _, p := range h.pools.Serving() {
		if p.Tools() == nil && p.MayServe() && len(h.Tools(p.Name())) == 0 {
			names = append(names, p.Name())
		}
	}
	return names
}

// toolsChanged is called when a pool may have got other tools.
func (h *Host) toolsChanged(name string) {
	h.toolPublisher.Wake()
	if p := h.pools.Named(name); p != nil {
		h.tools.NoteSameNames(p)
	}
}

func (t target) describe() jobs.Target {
	described := jobs.Target{OfferedTool: driver.OfferedTool{Tool: *t.tool}}
	if t.pool != nil {
		conf := t.pool.Config()
		described.Pool, described.SessionTTL, described.MaxPayload = conf.Name, conf.SessionTTL, conf.Settings.MaxPayload
		described.KeepsData, described.IsHere = conf.KeepsData, true
	}
	return described
}
