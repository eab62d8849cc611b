package host

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/jobs"
	"github.com/snakepit-go/snakepit/host/internal/toolcatalog"
	"github.com/snakepit-go/snakepit/host/nearest"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

// target is the tool that a call runs: one of a pool, or of the host.
type target struct {
	tool *driver.Tool
	pool *pool.Pool            // nil: it's a host tool
	host *toolcatalog.HostTool // nil: it's a tool of a pool
}

// resolve finds the tool that a request means: in the pool that it names; else among the
// host's, as far as hostTool allows; else in the pool of its session; else in the only pool
// that has a tool of that name. When several pools have it, the request must name the pool,
// because a choice made here would change with the order in which the pools start.
func (h *Host) resolve(ctx context.Context, r driver.Request) (target, error) {
	if r.Pool != "" {
		return h.inNamedPool(ctx, r.Pool, r.Tool)
	}
	if t := h.hostTool(ctx, r); t != nil {
		return target{tool: &t.Tool, host: t}, nil
	}
	if p := h.sessions.PoolOf(r.Session); p != nil {
		return h.inNamedPool(ctx, p.Name(), r.Tool) // p itself may have been removed
	}
	if pools := h.pools.Serving(); len(pools) == 1 {
		return h.inPool(ctx, pools[0], r.Tool)
	}
	if p := h.recorded(ctx, r.Session); p != nil {
		return h.inPool(ctx, p, r.Tool)
	}
	return h.inAnyPool(ctx, r.Tool)
}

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
	t, missing := h.resolve(bounded, r) //nolint:contextcheck // it's within ctx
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

func (t target) describe() jobs.Target {
	described := jobs.Target{OfferedTool: driver.OfferedTool{Tool: *t.tool}}
	if t.pool != nil {
		conf := t.pool.Config()
		described.Pool, described.SessionTTL, described.MaxPayload = conf.Name, conf.SessionTTL, conf.Settings.MaxPayload
		described.KeepsData, described.IsHere = conf.KeepsData, true
	}
	return described
}

// recorded is the pool of a session that the registry has but this node's table doesn't;
// nil: the session isn't known.
func (h *Host) recorded(ctx context.Context, id driver.SessionID) *pool.Pool {
	if h.routes == nil || id == "" {
		return nil
	}
	record, err := h.cfg.Registry.Session(ctx, id)
	if err != nil {
		return nil
	}
	return h.pools.Named(record.Pool)
}

func (h *Host) poolNotFound(name string) error {
	const most = 10 // pools that the message names
	there := h.pools.Names()
	if len(there) == 0 {
		return errdefs.New(errdefs.PoolNotFound, "no pool %q; this host has none", names.Cut(name))
	}
	e := errdefs.New(errdefs.PoolNotFound, "no pool %q; there are: %s", names.Cut(name), strings.Join(there[:min(len(there), most)], ", "))
	e.Hint = nearest.Hint(name, slices.Values(there))
	return e
}

func (h *Host) inNamedPool(ctx context.Context, name, tool string) (target, error) {
	p := h.pools.Named(name)
	if p == nil {
		return target{}, h.poolNotFound(name)
	}
	return h.inPool(ctx, p, tool)
}

// inPool finds a tool in a pool, and waits for the pool's first worker.
func (h *Host) inPool(ctx context.Context, p *pool.Pool, name string) (target, error) {
	tools, err := p.AwaitTools(ctx)
	if err != nil {
		return target{}, err
	}
	if t := tools.Resolve(name); t != nil {
		return target{tool: t, pool: p}, nil
	}
	return target{}, toolcatalog.NotFound(name, "pool "+p.Name(), h.nearby(p))
}

// inAnyPool searches the pools that have started, and waits for the others only when none
// of those has the tool.
func (h *Host) inAnyPool(ctx context.Context, name string) (target, error) {
	var found []target
	var starting []*pool.Pool
	for _, p := range h.pools.Serving() {
		if tools := p.Tools(); tools == nil {
			starting = append(starting, p)
		} else if t := tools.Find(name); t != nil {
			found = append(found, target{tool: t, pool: p})
		}
	}
	switch len(found) {
	case 0:
		return h.inStarting(ctx, starting, name)
	case 1:
		return found[0], nil
	}
	var pools []string
	for _, f := range found {
		pools = append(pools, f.pool.Name())
	}
	return target{}, toolcatalog.Ambiguous(name, pools)
}

// inStarting searches the pools that are starting, each once it has started. It returns the
// start error of a pool only when no other pool has the tool.
func (h *Host) inStarting(ctx context.Context, starting []*pool.Pool, name string) (target, error) {
	var failed error
	for _, p := range starting {
		tools, err := p.AwaitTools(ctx)
		if err != nil {
			failed = err
		} else if t := tools.Find(name); t != nil {
			return target{tool: t, pool: p}, nil
		}
	}
	if failed != nil {
		return target{}, failed
	}
	return target{}, toolcatalog.NotFound(name, "any pool", h.nearby(h.pools.Serving()...))
}

// nearby lists the names that a mistyped name is compared with.
func (h *Host) nearby(pools ...*pool.Pool) iter.Seq[string] {
	seqs := []iter.Seq[string]{h.tools.Names()}
	for _, p := range pools {
		if t := p.Tools(); t != nil {
			seqs = append(seqs, t.Names())
		}
	}
	return chain(seqs...)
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

// chain returns the elements of one sequence after the other.
func chain[T any](seqs ...iter.Seq[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		for _, seq := range seqs {
			for v := range seq {
				if !yield(v) {
					return
				}
			}
		}
	}
}
