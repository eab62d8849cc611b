package host

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/toolcatalog"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// A host tool and a tool of a pool can have the same name. Workers call host tools alone, so
// for them nothing changes. For other callers the host tool comes first, unless it yields.
// The tools of clients yield, because a client mustn't take over everybody else's calls.

// checkNameIsFree refuses a host tool that yields to a pool's tool on this node.
func (s *resolver) checkNameIsFree(tool *HostTool) error {
	if !tool.Yields || tool.Returning {
		return nil
	}
	for _, p := range s.pools.Serving() {
		if toolcatalog.InPool(p, tool.Name) {
			e := errdefs.New(errdefs.Exists, "pool %s has a tool %s", p.Name(), tool.Name)
			e.Hint = "choose another name; or set the host tool's option Override, and calls that name no pool will run it in place of the pool's"
			return e
		}
	}
	for _, t := range s.catalog.Named(tool.Name) {
		if t.Pool != "" {
			s.log.Warn("a host tool has the name of another node's tool: calls to this node that name no pool run the host tool",
				"tool", tool.Name, "pool", t.Pool, "on", t.Node)
			break
		}
	}
	return nil
}

// hostTool finds the host tool that a request means; nil: there's none, or the request means
// a pool's tool.
func (s *resolver) hostTool(ctx context.Context, r driver.Request) *toolcatalog.HostTool {
	if r.Pool != "" {
		return nil
	}
	t := s.tools.Find(r.Tool)
	if t == nil || !t.Yields || s.poolWith(ctx, r) == nil {
		return t
	}
	return nil
}

// poolWith finds the pool that has the tool of a request without a pool. It returns nil if no
// pool has the tool yet, or if several have it and the request could mean any of them.
func (s *resolver) poolWith(ctx context.Context, r driver.Request) *pool.Pool {
	var having []*pool.Pool
	for _, p := range s.pools.Serving() {
		if toolcatalog.InPool(p, r.Tool) {
			having = append(having, p)
		}
	}
	if len(having) == 0 {
		return nil
	}
	if p := s.sessionPool(ctx, r.Session); p != nil {
		having = slices.DeleteFunc(having, func(x *pool.Pool) bool { return x != p })
	}
	if len(having) != 1 {
		return nil
	}
	return having[0]
}

// sessionPool is the pool of a session; nil: the session isn't known.
func (s *resolver) sessionPool(ctx context.Context, id driver.SessionID) *pool.Pool {
	if p := s.sessions.PoolOf(id); p != nil {
		return p
	}
	return s.recorded(ctx, id)
}
