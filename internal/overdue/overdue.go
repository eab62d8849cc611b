// Package overdue tells a registry how many of its sessions have expired and still wait for their removal, so
// that they don't count against its limit. Only the engine knows when a session was used last. The number travels in
// the context of the write that opens a session, because the interface of a registry is released.
package overdue

import (
	"context"
	"math"
)

type key struct{}

// With returns a context that says that n sessions are overdue.
func With(ctx context.Context, n int) context.Context {
	if n == 0 {
		return ctx
	}
	return context.WithValue(ctx, key{}, n)
}

// Raise returns how many sessions a registry with that limit may hold: at most twice as many.
func Raise(ctx context.Context, limit int) int {
	n, _ := ctx.Value(key{}).(int)
	return limit + min(n, limit, math.MaxInt-limit)
}
