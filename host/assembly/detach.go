package assembly

import (
	"context"
	"errors"
	"runtime"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/files"
)

// jobsFile has the jobs that were queued at a Detach. It's in the run folder, so it lasts as long as the workers.
const jobsFile = "jobs"

// Detach is embed.Host.Detach, which has its description.
func (h *Host) Detach() error {
	h.stop.once.Do(func() {
		canBeFound := h.dirs.Data() != "" && h.dirs.Restorations() == 0 // No host finds a shim whose socket was removed.
		h.detaches.Store(canBeFound && h.set.host.OrphanGrace > 0 && runtime.GOOS == "linux" && !h.Left())
		close(h.stop.begun)
	})
	return h.Close()
}

// isDetaching reports whether the workers are left to a host that has yet to start.
func (h *Host) isDetaching() bool { return h.detaches.Load() && h.Heir() == 0 }

// beginDetach tells the engine and the other nodes that the host ends for a restart.
func (h *Host) beginDetach(ctx context.Context) {
	k := h.set.host
	h.engine.Handover().Detach()
	pauseNode(ctx, h.node, h.logger, k.ShutdownTimeout+h.applied.longestCancelGrace()+checkpoint.SealTime(k.ShutdownTimeout)+k.OrphanGrace)
}

// endDetach leaves the workers and the queued jobs to the next start. The engine has ended.
func (h *Host) endDetach(ctx context.Context) error {
	pauseNode(ctx, h.node, h.logger, h.set.host.OrphanGrace)
	err := files.Replace(h.leftJobs.path, h.engine.Handover().PassedJobs(), files.Options{Sync: files.SyncNothing}) // A power cut ends the workers too.
	return errors.Join(err, h.launcher.Leave(h.set.host.OrphanGrace))
}
