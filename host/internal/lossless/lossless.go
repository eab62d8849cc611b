// Package lossless marks the context of a move that an operator has asked for. Such a move can be called off, so it
// is refused where the stop of a node would give up what on_session_save returns.
package lossless

import "context"

type key struct{}

// Require returns a context whose moves drop nothing that a save hook would return.
func Require(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, key{}) }

// IsRequired reports whether ctx comes from Require.
func IsRequired(ctx context.Context) bool { return ctx.Value(key{}) != nil }
