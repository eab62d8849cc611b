package toolcatalog

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxReplicas bounds the offers of all clients together.
const maxReplicas = 1 << 16

// ErrNotBegun is wrapped by the error of a replica's function that hasn't begun its call, so that another replica may run the call.
var ErrNotBegun = errors.New("the client hasn't begun the call")

// replica is one client's offer of a tool.
type replica struct {
	HostTool

	running atomic.Int64
}

// HasNotBegun reports whether an error of the tool says that no replica on this node has begun the call. A function of the
// host's own program may return the error of a call that it has made itself, so its errors don't count.
func (t *HostTool) HasNotBegun(err error) bool { return t.Replica != "" && errors.Is(err, ErrNotBegun) }

// addReplica adds a client's offer to the other clients' offers of its name. The mutex is held.
func (t *HostTools) addReplica(tool HostTool) (remove func(), err error) {
	if err := t.checkReplica(&tool); err != nil {
		return nil, err
	}
	added := &replica{HostTool: tool}
	t.replicaCount++
	t.setReplicas(tool.Name, append(t.replicas[tool.Name], added))
	return func() { t.removeReplica(added) }, nil
}

func (t *HostTools) checkReplica(tool *HostTool) error {
	known, others := t.byName[tool.Name], t.replicas[tool.Name]
	isRepeated := slices.ContainsFunc(others, func(r *replica) bool { return r.Replica == tool.Replica })
	switch {
	case t.replicaCount >= maxReplicas:
		return errdefs.New(errdefs.RateLimited, "all clients together have made %d offers of host tools already", maxReplicas)
	case known == nil:
		return nil
	case len(others) == 0 || isRepeated:
		return errTaken(tool.Name)
	case known.Exposed != tool.Exposed || known.Yields != tool.Yields:
		e := errTaken(tool.Name)
		e.Hint = "several clients can offer one tool only if they agree on the options Private and Override"
		return e
	}
	return nil
}

func (t *HostTools) removeReplica(gone *replica) {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := t.replicas[gone.Name]
	if i := slices.Index(all, gone); i >= 0 {
		t.replicaCount--
		t.setReplicas(gone.Name, slices.Delete(all, i, i+1))
	}
}

// setReplicas lists a tool with the description and the schema of its newest replica. The mutex is held.
func (t *HostTools) setReplicas(name string, all []*replica) {
	if len(all) == 0 {
		t.forget(name)
		return
	}
	listed := all[len(all)-1].HostTool
	listed.Func = func(ctx context.Context, args []byte) ([]byte, error) { return t.runOnReplica(ctx, name, args) }
	t.byName[name] = &listed
	t.replicas[name] = all
	t.changed()
}

// runOnReplica tries the replicas of a tool until one of them begins the call.
func (t *HostTools) runOnReplica(ctx context.Context, name string, args []byte) (result []byte, err error) {
	var tried []*replica
	for ctx.Err() == nil {
		r := t.pickReplica(name, identity.ReplicaOf(ctx), tried)
		if r == nil {
			break
		}
		r.running.Add(1)
		result, err = r.Func(ctx, args)
		r.running.Add(-1)
		if !errors.Is(err, ErrNotBegun) {
			return result, err
		}
		tried = append(tried, r)
	}
	switch {
	case ctx.Err() != nil:
		return nil, errdefs.Ended(ctx, "before host tool "+name+" began")
	case err == nil:
		return nil, errdefs.Wrap(errdefs.ToolNotFound, ErrNotBegun, "no client offers the host tool %s any more", name)
	}
	return nil, err
}

// pickReplica returns the wanted replica, or else the replica with the fewest running calls, and of those the newest. So a
// client that hangs, or whose connection has died unnoticed, gets few calls. The result is nil if all were tried.
func (t *HostTools) pickReplica(name, wanted string, tried []*replica) (best *replica) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, r := range t.replicas[name] {
		switch {
		case slices.Contains(tried, r):
		case r.Replica == wanted:
			return r
		case best == nil || r.running.Load() <= best.running.Load():
			best = r
		}
	}
	return best
}
