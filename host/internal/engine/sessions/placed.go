package sessions

import "context"

type placedKey struct{}

// WhenPlaced returns a context for starting a job. The table calls note, perhaps several times, once the job holds its
// session's turn or is queued for that turn. From then on, later calls of the session can't overtake the job.
func WhenPlaced(ctx context.Context, note func()) context.Context {
	return context.WithValue(ctx, placedKey{}, note)
}

func notePlaced(ctx context.Context) {
	if note, ok := ctx.Value(placedKey{}).(func()); ok {
		note()
	}
}
