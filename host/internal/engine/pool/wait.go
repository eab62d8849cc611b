package pool

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/sleep"
)

// Sleep waits for d, and reports whether ctx lasted as long.
func Sleep(ctx context.Context, d time.Duration) bool { return sleep.For(ctx, d) }

// IsDone reports whether a channel is closed.
func IsDone(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}
