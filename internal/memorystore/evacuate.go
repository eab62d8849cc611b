package memorystore

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// catchUpWait bounds the wait for a majority before an evacuation.
const catchUpWait = 30 * time.Second

// Evacuate blocks until another node has each checkpoint that is on this node and that any session
// names. A node calls it before it leaves its cluster. The owners of the sessions then make second copies.
//
// Errors: those of Replicate, with the number of checkpoints that only this node has; those of the registry.
func (s *Store) Evacuate(ctx context.Context) error {
	isOpen, err := s.openIfExists()
	if !isOpen || s.peers == nil {
		return err
	}
	if err := s.catchUp(ctx, catchUpWait); err != nil {
		return err
	}
	groups := groupRows(s.cfg.Registry.Rows(), func(*checkpoint.Row) bool { return true })
	view := s.view()
	// A node that is stopping may be leaving too, and count on this node's copy.
	view.members = slices.DeleteFunc(view.members, func(m Member) bool { return m.State == Stopping && m.ID != view.self })
	var (
		mu     sync.Mutex // guards failed
		failed []error
	)
	inParallel(ctx, groups, func(g group) {
		if err := s.evacuate(ctx, g, view); err != nil && s.isNamedBy(g) {
			mu.Lock()
			defer mu.Unlock()
			failed = append(failed, err)
		}
	})
	if ctx.Err() != nil {
		return errdefs.Ended(ctx, "while the memory of sessions was copied to other nodes")
	}
	if len(failed) == 0 {
		return nil
	}
	first := errdefs.Of(failed[0])
	e := errdefs.New(first.Reason, "this node stays a member, since it has the last copy of %d checkpoints of sessions: %s", len(failed), first.Message)
	e.Hint = "give another node room for them, or close those sessions; to give them up, stop this node and run `snakepit cluster remove --force`"
	return e
}

func (s *Store) catchUp(ctx context.Context, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return s.cfg.Registry.Consistent(ctx)
}

func (s *Store) evacuate(ctx context.Context, g group, view clusterView) error {
	if isHere, err := s.has(g.manifest); !isHere {
		return err
	}
	c := s.survey(ctx, g, view)
	if slices.ContainsFunc(c.holders, func(m Member) bool { return m.ID != view.self }) {
		return nil
	}
	recorded := c.unsure
	c.unsure = nil // A node that doesn't answer may never come back.
	if err := c.copyElsewhere(ctx); err != nil {
		return err
	}
	recorded = slices.DeleteFunc(recorded, func(m Member) bool { return hasNode(c.holders, m.ID) })
	return c.record(ctx, slices.Concat(c.holders, recorded))
}
