package assembly

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/sockets"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// restoreEvery is how long new clients may find no socket after a cleaner has removed it.
	restoreEvery = time.Second
	// refreshEvery is far below the ages at which cleaners remove files: macOS waits three days.
	refreshEvery = time.Hour
)

// runFolderUpkeep defends the run folder against cleaners of the temporary folder.
type runFolderUpkeep struct {
	dirs        *datadir.Dirs
	launcher    *restoringLauncher
	listener    *sockets.Listener // nil: no API
	engine      *host.Host
	watchers    *watchers
	isUpgrading func() bool
	logger      hclog.Logger
}

// keep makes up for what a cleaner of the temporary folder removes, until ctx ends.
// Running workers go on after the run folder was removed, but no next host finds their shim. So an upgrade
// replaces them, and they are lost if this host crashes.
func (u *runFolderUpkeep) keep(ctx context.Context) {
	var replacing sync.WaitGroup
	defer replacing.Wait()
	restorations, isFailing := 0, false
	for sleep.For(ctx, restoreEvery) {
		if u.isUpgrading() { // The successor has copies of the lock and the socket.
			continue
		}
		err := u.restore()
		if err != nil && !isFailing {
			u.logger.Error("the folder with the host's sockets was removed, and can't be made again", "error", err)
		}
		isFailing = err != nil
		if n := u.dirs.Restorations(); n > restorations {
			restorations = n
			u.logger.Warn("something has removed the folder with the host's sockets; it was made again", "folder", u.dirs.Run())
			u.watchers.restoreImportLists()
		}
		for _, w := range u.launcher.takeFolderless() {
			replacing.Go(func() { u.replaceFolderless(ctx, w) })
		}
	}
}

func (u *runFolderUpkeep) restore() error {
	if err := u.dirs.Restore(); err != nil || u.listener == nil {
		return err
	}
	return u.listener.Restore()
}

// replaceFolderless replaces a worker whose own folder is gone. If a checkpoint in the data directory may have
// that folder's files, the worker is killed: its next checkpoint would lack them.
func (u *runFolderUpkeep) replaceFolderless(ctx context.Context, w launched) {
	u.logger.Warn("something has removed the folder in which a worker runs; the worker is replaced", "worker", w.id)
	if w.isPerSession && w.hadFiles && u.dirs.Data() != "" {
		w.Kill(errdefs.New(errdefs.WorkerCrashed, "something has removed the folder in which it ran"))
		return
	}
	err := u.engine.DrainWorker(ctx, w.id)
	for errdefs.ReasonOf(err) == errdefs.Conflict && sleep.For(ctx, restoreEvery) { // Other workers have their turn.
		err = u.engine.DrainWorker(ctx, w.id)
	}
	if err != nil && ctx.Err() == nil && !w.hasEnded() {
		u.logger.Error("a worker without its folder can't be replaced; `snakepit reload` tries again", "worker", w.id, "error", err)
	}
}

// refresh keeps the host's temporary files from looking unused, until ctx ends.
func (u *runFolderUpkeep) refresh(ctx context.Context) {
	for sleep.For(ctx, refreshEvery) {
		workerdir.Refresh(ctx, u.dirs.Run())
	}
}
