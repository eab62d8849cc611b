package jobs

import "context"

type placedKey struct{}

// WithPlaced returns a context for the start of a job. [NotePlaced] calls placed, which must not block.
func WithPlaced(ctx context.Context, placed func()) context.Context {
	return context.WithValue(ctx, placedKey{}, placed)
}

// NotePlaced says that the job of ctx has its session's turn, or a place in the queue for that turn.
func NotePlaced(ctx context.Context) {
	if placed, ok := ctx.Value(placedKey{}).(func()); ok {
		placed()
	}
}
