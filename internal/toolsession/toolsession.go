// Package toolsession carries in a host tool's context the session of the call that the tool serves.
//
// This package is internal to Snakepit.
package toolsession

import "context"

type key struct{}

// With returns the context of a host tool. An empty id hides the session that ctx may have.
func With(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, key{}, id)
}

// Of returns the id that [With] has set, or "".
func Of(ctx context.Context) string {
	id, _ := ctx.Value(key{}).(string)
	return id
}
