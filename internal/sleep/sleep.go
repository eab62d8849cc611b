// Package sleep waits for a time within a context.
//
// This package is internal to Snakepit.
package sleep

import (
	"context"
	"time"
)

// For waits for d, and reports whether ctx lasted as long.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
