package callids

import (
	"context"
	"time"
)

// Doubt is the question whether the effects of an earlier host's call are stored, as its session has promised.
type Doubt interface {
	// Await returns nil once they are, and otherwise the error that takes the place of the call's result.
	Await(context.Context) error
	// Settled is closed when the answer of Await can't change any more.
	Settled() <-chan struct{}
	// Err is that answer, once Settled is closed.
	Err() error
}

// verdict is a Doubt that is settled from the start. It also takes the place of the call's chunks.
type verdict struct{ err error }

func (v verdict) Await(context.Context) error { return v.err }
func (v verdict) Err() error                  { return v.err }

func (verdict) Settled() <-chan struct{} {
	settled := make(chan struct{})
	close(settled)
	return settled
}

func (t *Table) keepOnceStored(doubt Doubt, keep func() bool) {
	select {
	case <-doubt.Settled():
	case <-t.engine.Stopping:
		return
	}
	if doubt.Err() == nil {
		keep() // A result that doesn't fit stays with its entry.
	}
}

// unlessDoubted takes the end of an earlier host's call, and holds a success back until its doubt is gone.
func (t *Table) unlessDoubted(ctx context.Context, left leftCall, result []byte, err error) ([]byte, error) {
	if err != nil || left.doubt == nil {
		return result, err
	}
	ctx, cancel := t.engine.UntilStopping(context.WithoutCancel(ctx))
	defer cancel()
	if err := left.doubt.Await(ctx); err != nil {
		return nil, err
	}
	return result, nil
}

// noteDoubt lets the state of a job be told without a reader of its result.
func (t *Table) noteDoubt(left leftCall) {
	if left.doubt != nil && left.Named {
		t.doubts.Store(left.ID, left.doubt)
		time.AfterFunc(time.Until(left.until), func() { t.doubts.Delete(left.ID) })
	}
}

func (t *Table) doubtOf(id string) Doubt {
	found, _ := t.doubts.Load(id)
	doubt, _ := found.(Doubt)
	return doubt
}
