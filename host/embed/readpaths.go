package embed

import (
	"context"
	"os"
	"time"

	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const readPathsEvery = time.Second

// readPath is a path in the knob sandbox_read of a pool.
type readPath struct{ pool, path string }

// followReadPaths reloads a pool when another file or folder has taken the place of a path that its sandbox may read.
// A sandbox is bound to what the path was at its start. It returns when ctx ends.
func (h *Host) followReadPaths(ctx context.Context) {
	known := h.statReadPaths(nil)
	for sleep.For(ctx, readPathsEvery) {
		before := known
		known = h.statReadPaths(before)
		replaced := map[string]string{}
		for p, now := range known {
			if old := before[p]; old != nil && !os.SameFile(old, now) {
				replaced[p.pool] = p.path
			}
		}
		for pool, path := range replaced {
			h.logger.Info("a path of sandbox_read was replaced, so the pool gets new workers", "pool", pool, "path", path)
			_ = h.Reload(ctx, pool, nil) // The engine logs a failed reload.
		}
	}
}

// statReadPaths returns what each path leads to. A path that is missing for the moment keeps its entry of before.
func (h *Host) statReadPaths(before map[readPath]os.FileInfo) map[readPath]os.FileInfo {
	found := map[readPath]os.FileInfo{}
	for _, p := range h.applied.Load().pools {
		if p.Settings.Sandbox == "" {
			continue
		}
		policy, _ := sandbox.Parse(p.Settings.Sandbox) // Workers refuse a policy that can't be read.
		for _, path := range policy.Read {
			key := readPath{p.Name, path}
			if info, err := os.Stat(path); err == nil {
				found[key] = info
			} else if before[key] != nil {
				found[key] = before[key]
			}
		}
	}
	return found
}
