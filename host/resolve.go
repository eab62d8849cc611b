package host

import (
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/poolset"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/host/internal/engine/toolcatalog"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// resolver finds the tool that a request means on this node.
type resolver struct {
	pools    *poolset.Set
	tools    *toolcatalog.HostTools
	sessions *sessions.Lifecycle
	catalog  toolcatalog.Catalog
	registry driver.Registry
	log      hclog.Logger
}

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
func (s *resolver) resolve(ctx context.Context, r driver.Request) (target, error) {
	if r.Pool != "" {
		return s.asNamed(ctx, r)
	}
	if t := s.hostTool(ctx, r); t != nil {
		return target{tool: &t.Tool, host: t}, nil
	}
	if p := s.sessions.PoolOf(r.Session); p != nil {
		return s.inNamedPool(ctx, p.Name(), r.Tool) // p itself may have been removed
	}
	if pools := s.pools.Serving(); len(pools) == 1 {
		return s.inPool(ctx, pools[0], r.Tool)
	}
	if p := s.recorded(ctx, r.Session); p != nil {
		return s.inPool(ctx, p, r.Tool)
	}
	return s.inAnyPool(ctx, r.Tool)
}

// asNamed finds a request's tool in the pool that it names, and then follows a session that has moved from there. So a token that
// is narrowed to a pool reaches only tools with the names of that pool's tools.
func (s *resolver) asNamed(ctx context.Context, r driver.Request) (target, error) {
	t, err := s.inNamedPool(ctx, r.Pool, r.Tool)
	if err != nil {
		return target{}, err
	}
	if meant := s.poolMeant(ctx, r); meant != r.Pool {
		return s.inNamedPool(ctx, meant, r.Tool)
	}
	return t, nil
}

// poolMeant is the pool that a request names, unless its session has moved from that pool to another.
func (s *resolver) poolMeant(ctx context.Context, r driver.Request) string {
	if r.Session == "" {
		return r.Pool
	}
	if p := s.sessions.PoolOf(r.Session); p != nil && p.Name() == r.Pool {
		return r.Pool
	}
	if record, err := s.registry.Session(ctx, r.Session); err == nil && record.AnswersTo(r.Pool) {
		return record.Pool
	}
	return r.Pool
}

// recorded is the pool of a session that the registry has but this node's table doesn't;
// nil: the session isn't known.
func (s *resolver) recorded(ctx context.Context, id driver.SessionID) *pool.Pool {
	if id == "" {
		return nil
	}
	record, err := s.registry.Session(ctx, id)
	if err != nil {
		return nil
	}
	return s.pools.Named(record.Pool)
}

func (s *resolver) poolNotFound(name string) error {
	const most = 10 // pools that the message names
	there := s.pools.Names()
	if len(there) == 0 {
		return errdefs.New(errdefs.PoolNotFound, "no pool %q; this host has none", names.Cut(name))
	}
	e := errdefs.New(errdefs.PoolNotFound, "no pool %q; there are: %s", names.Cut(name), strings.Join(there[:min(len(there), most)], ", "))
	e.Hint = nearest.Hint(name, slices.Values(there))
	return e
}

func (s *resolver) inNamedPool(ctx context.Context, name, tool string) (target, error) {
	p := s.pools.Named(name)
	if p == nil {
		return target{}, s.poolNotFound(name)
	}
	return s.inPool(ctx, p, tool)
}

// inPool finds a tool in a pool, and waits for the pool's first worker.
func (s *resolver) inPool(ctx context.Context, p *pool.Pool, name string) (target, error) {
	tools, err := p.AwaitTools(ctx)
	if err != nil {
		return target{}, err
	}
	if t := tools.Resolve(name); t != nil {
		return target{tool: t, pool: p}, nil
	}
	return target{}, toolcatalog.NotFound(name, "pool "+p.Name(), s.nearby(p))
}

// inAnyPool searches the pools that have started, and waits for the others only when none
// of those has the tool.
func (s *resolver) inAnyPool(ctx context.Context, name string) (target, error) {
	var found []target
	var starting []*pool.Pool
	for _, p := range s.pools.Serving() {
		if tools := p.Tools(); tools == nil {
			starting = append(starting, p)
		} else if t := tools.Find(name); t != nil {
			found = append(found, target{tool: t, pool: p})
		}
	}
	switch len(found) {
	case 0:
		return s.inStarting(ctx, starting, name)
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
func (s *resolver) inStarting(ctx context.Context, starting []*pool.Pool, name string) (target, error) {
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
	return target{}, toolcatalog.NotFound(name, "any pool", s.nearby(s.pools.Serving()...))
}

// nearby lists the names that a mistyped name is compared with.
func (s *resolver) nearby(pools ...*pool.Pool) iter.Seq[string] {
	seqs := []iter.Seq[string]{s.tools.Names()}
	for _, p := range pools {
		if t := p.Tools(); t != nil {
			seqs = append(seqs, t.Names())
		}
	}
	return chain(seqs...)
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

// poolsNamed returns one pool, or all pools for an empty name.
func (s *resolver) poolsNamed(name string) ([]*pool.Pool, error) {
	if name == "" {
		return s.pools.Serving(), nil
	}
	p := s.pools.Named(name)
	if p == nil {
		return nil, s.poolNotFound(name)
	}
	return []*pool.Pool{p}, nil
}
