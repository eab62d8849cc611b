package assembly

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// mendEvery is how long a running worker may miss a file of its shipped code. Each look asks for every file's size.
const mendEvery = 15 * time.Second

// keepCopies puts back what a cleaner removes from the copies of shipped code, until ctx ends.
func keepCopies(ctx context.Context, applied *appliedConfig, engine *host.Host, logger hclog.Logger) {
	seen := map[string]uint64{} // by pool, the mends that its workers have seen
	for sleep.For(ctx, mendEvery) {
		for _, p := range applied.Load().pools {
			code := copyOf(p.Command)
			if code == nil {
				continue
			}
			mendCopy(ctx, code, logger)
			mends := code.Mends()
			if p.Settings.Sandbox != "" && mends > seen[p.Name] {
				// A sandbox has only the folders that existed at its start. The engine logs a failure.
				_ = engine.Reload(ctx, p.Name, host.ReloadOptions{})
			}
			seen[p.Name] = mends
		}
	}
}

// copyOf returns the copy of shipped code in which a command runs, or nil.
func copyOf(cmd driver.Command) *pack.Unpacked {
	return pack.Find(append([]string{cmd.Path}, cmd.Sources...)...)
}

func mendCopy(ctx context.Context, code *pack.Unpacked, logger hclog.Logger) {
	wasDamaged, err := code.Mend(ctx)
	switch {
	case err != nil && ctx.Err() == nil:
		logger.Error("something has removed files of the unpacked code, and they can't be put back; `snakepit reload` unpacks the code as it is now",
			"folder", code.Dir, "error", err)
	case err == nil && wasDamaged:
		logger.Warn("something has removed files of the unpacked code; they were put back", "folder", code.Dir)
	}
}
