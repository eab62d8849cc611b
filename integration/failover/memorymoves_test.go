//go:build integration && linux

package failover_test

import (
	"context"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
)

// keepOccupying has long calls without a session take a worker of a pool, so that the sessions of that worker move.
func keepOccupying(ctx context.Context, node *client.Client, pool string) {
	for ctx.Err() == nil {
		_, _ = snakepit.Call[any](context.WithoutCancel(ctx), node, "dawdle", map[string]any{"seconds": 0.5}, snakepit.Pool(pool), snakepit.Timeout(patience/3))
		pause(ctx, time.Second)
	}
}

// moveCount counts the sessions that have gone from a worker that stayed in service to another of its node, without sleep.
type moveCount struct {
	moves int
	last  map[string]tallyRun // by session
	left  map[int]int         // by worker: sessions that have left it since its last run
}

func (c *moveCount) add(r tallyRun) {
	if c.last == nil {
		c.last, c.left = map[string]tallyRun{}, map[int]int{}
	}
	c.moves += c.left[r.PID]
	delete(c.left, r.PID)
	last := c.last[r.Session]
	if r.Loss == nil && r.PID != last.PID && r.Parent == last.Parent && !strings.HasSuffix(r.Session, "sleepy") {
		c.left[last.PID]++
	}
	c.last[r.Session] = r
}
