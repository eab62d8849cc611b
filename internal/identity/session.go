package identity

import "context"

type key struct{}

// WithSession returns the context of a host tool. An empty id hides the session that ctx may have.
func WithSession(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, key{}, id)
}

// SessionOf returns the id that [WithSession] has set, or "".
func SessionOf(ctx context.Context) string {
	id, _ := ctx.Value(key{}).(string)
	return id
}
