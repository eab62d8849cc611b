package jobs

import (
	"context"
	"sync"
)

// Placed signals that a job has its session's turn, or a place in the queue for that turn. Later calls
// of the session can't overtake the job then.
type Placed struct {
	Done <-chan struct{} // closed by Note
	Note func()          // may be called again
}

// NewPlaced returns a signal that isn't given yet.
func NewPlaced() Placed {
	done := make(chan struct{})
	return Placed{Done: done, Note: sync.OnceFunc(func() { close(done) })}
}

type placedKey struct{}

// WithPlaced returns a context for the start of a job.
func WithPlaced(ctx context.Context, placed Placed) context.Context {
	return context.WithValue(ctx, placedKey{}, placed)
}

// NotePlaced gives the signal of the job of ctx, if it has one.
func NotePlaced(ctx context.Context) {
	if placed, ok := ctx.Value(placedKey{}).(Placed); ok {
		placed.Note()
	}
}
