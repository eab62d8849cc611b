package assembly

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/files"
)

// jobsFile has the jobs that were queued at a Detach. It's in the run folder, so it lasts as long as the workers.
const jobsFile = "jobs"

// Detach is embed.Host.Detach, which has its description.
func (h *Host) Detach() error {
	h.quitOnce.Do(func() {
		canBeFound := h.dirs.Data() != "" && h.dirs.Restorations() == 0 // No host finds a shim whose socket was removed.
		h.detaches.Store(canBeFound && h.set.host.OrphanGrace > 0 && runtime.GOOS == "linux" && !h.Left())
		close(h.quit)
	})
	return h.Close()
}

// isDetaching reports whether the workers are left to a host that has yet to start.
func (h *Host) isDetaching() bool { return h.detaches.Load() && h.Heir() == 0 }

// beginDetach tells the engine and the other nodes that the host ends for a restart.
func (h *Host) beginDetach(ctx context.Context) {
	k := h.set.host
	h.engine.Handover().Detach()
	h.pauseNode(ctx, k.ShutdownTimeout+h.longestCancelGrace()+checkpoint.SealTime(k.ShutdownTimeout)+k.OrphanGrace)
}

// endDetach leaves the workers and the queued jobs to the next start. The engine has ended.
func (h *Host) endDetach(ctx context.Context) error {
	h.pauseNode(ctx, h.set.host.OrphanGrace)
	err := files.Replace(h.jobsPath(), h.engine.Handover().PassedJobs(), files.Options{Sync: files.SyncNothing}) // A power cut ends the workers too.
	return errors.Join(err, h.launcher.Leave(h.set.host.OrphanGrace))
}

func (h *Host) jobsPath() string { return filepath.Join(h.dirs.Run(), jobsFile) }

// openLeftJobs gives the engine the jobs that the last host had at its Detach.
func (h *Host) openLeftJobs() {
	jobs, err := os.ReadFile(h.jobsPath())
	if err == nil {
		h.queueLeftJobs = h.engine.Handover().Succeed(jobs)
	} else if !errors.Is(err, fs.ErrNotExist) {
		h.logger.Warn("the jobs that waited under the last host are lost", "error", err)
	}
}

// runLeftJobs queues those jobs. Their file goes first, so that no later host runs them again.
func (h *Host) runLeftJobs(ctx context.Context) {
	defer close(h.leftJobsQueued)
	if h.queueLeftJobs == nil {
		return
	}
	select {
	case <-h.engine.Seated():
	case <-ctx.Done():
		return
	}
	if err := os.Remove(h.jobsPath()); err != nil {
		h.logger.Warn("the file with the last host's jobs stays", "error", err)
	}
	h.queueLeftJobs(ctx)
	h.queueLeftJobs = nil // It holds their arguments.
}

// awaitLeftJobs keeps the program's first calls behind those jobs, and lets its next Detach find them in the queues.
func (h *Host) awaitLeftJobs(ctx context.Context) {
	select {
	case <-h.leftJobsQueued:
	case <-ctx.Done():
	}
}
