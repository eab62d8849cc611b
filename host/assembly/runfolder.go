package assembly

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// restoreEvery is how long new clients may find no socket after a cleaner has removed it.
	restoreEvery = time.Second
	// refreshEvery is far below the ages at which cleaners remove files: macOS waits three days.
	refreshEvery = time.Hour
)

// keepRunFolder makes up for what a cleaner of the temporary folder removes, until ctx ends.
// Running workers go on after the run folder was removed, but no next host finds their shim. So an upgrade
// replaces them, and they are lost if this host crashes.
func (h *Host) keepRunFolder(ctx context.Context) {
	var replacing sync.WaitGroup
	defer replacing.Wait()
	restorations, isFailing := 0, false
	for sleep.For(ctx, restoreEvery) {
		if h.upgrading.Load() { // The successor has copies of the lock and the socket.
			continue
		}
		err := h.restoreRunFolder()
		if err != nil && !isFailing {
			h.logger.Error("the folder with the host's sockets was removed, and can't be made again", "error", err)
		}
		isFailing = err != nil
		if n := h.dirs.Restorations(); n > restorations {
			restorations = n
			h.logger.Warn("something has removed the folder with the host's sockets; it was made again", "folder", h.dirs.Run())
			h.restoreImportLists()
		}
		for _, w := range h.launcher.takeFolderless() {
			replacing.Go(func() { h.replaceFolderless(ctx, w) })
		}
	}
}

func (h *Host) restoreRunFolder() error {
	if err := h.dirs.Restore(); err != nil || h.listener == nil {
		return err
	}
	return h.listener.Restore()
}

func (h *Host) restoreImportLists() {
	if !h.cfg.Watch {
		return
	}
	for _, pool := range h.poolNames() {
		_ = os.Mkdir(adaptercode.ImportList(h.dirs.Run(), pool), 0o700) // Without a list, the adapter's own folder is still watched.
	}
}

// replaceFolderless replaces a worker whose own folder is gone. If a checkpoint in the data directory may have
// that folder's files, the worker is killed: its next checkpoint would lack them.
func (h *Host) replaceFolderless(ctx context.Context, w launched) {
	h.logger.Warn("something has removed the folder in which a worker runs; the worker is replaced", "worker", w.id)
	if w.isPerSession && w.hadFiles && h.dirs.Data() != "" {
		w.Kill(errdefs.New(errdefs.WorkerCrashed, "something has removed the folder in which it ran"))
		return
	}
	err := h.engine.DrainWorker(ctx, w.id)
	for errdefs.ReasonOf(err) == errdefs.Conflict && sleep.For(ctx, restoreEvery) { // Other workers have their turn.
		err = h.engine.DrainWorker(ctx, w.id)
	}
	if err != nil && ctx.Err() == nil && !w.hasEnded() {
		h.logger.Error("a worker without its folder can't be replaced; `snakepit reload` tries again", "worker", w.id, "error", err)
	}
}

// refreshRunFolder keeps the host's temporary files from looking unused, until ctx ends.
func (h *Host) refreshRunFolder(ctx context.Context) {
	for sleep.For(ctx, refreshEvery) {
		workerdir.Refresh(ctx, h.dirs.Run())
	}
}
