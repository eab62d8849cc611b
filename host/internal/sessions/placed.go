package sessions

import "context"

type placedKey struct{}

// WhenPlaced returns a context for the start of a job. note is called, perhaps several times, when the job has its
// session's turn or a place in the queue for that turn. Later calls of the session can't overtake the job then.
func WhenPlaced(ctx context.Context, note func()) context.Context {
	return context.WithValue(ctx, placedKey{}, note)
}

func notePlaced(ctx context.Context) {
	if note, ok := ctx.Value(placedKey{}).(func()); ok {
		note()
	}
}
