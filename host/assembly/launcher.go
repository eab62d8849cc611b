package assembly

import (
	"context"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/plugin"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restoringLauncher is a launcher whose folders a cleaner of the temporary folder may remove. It restores the
// run folder and the copy of shipped code for each start, and knows which workers have lost their own folder.
type restoringLauncher struct {
	*plugin.Launcher

	dirs   *datadir.Dirs
	logger hclog.Logger

	mu      sync.Mutex // guards workers
	workers []launched
}

// launched is a worker that may still run.
type launched struct {
	folderedWorker

	id           driver.WorkerID
	isPerSession bool
	hadFiles     bool // in its own folder, at any look
}

type folderedWorker interface {
	driver.Worker
	LookAtFolder() (hasFiles, isLost bool)
}

// Launch implements driver.Launcher.
func (l *restoringLauncher) Launch(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	if err := l.dirs.Restore(); err != nil {
		return nil, errdefs.Wrap(errdefs.StartFailed, err, "adapter %s", spec.Command.Adapter)
	}
	// A look at each file would slow every start, so that waits for a sign of damage.
	code := copyOf(spec.Command)
	if code != nil && !pack.IsCopy(code.Dir) {
		mendCopy(ctx, code, l.logger)
	}
	w, err := l.Launcher.Launch(ctx, spec, serve)
	if code != nil && err != nil {
		mendCopy(ctx, code, l.logger)
	}
	l.note(w, spec)
	return w, err
}

// Reattach implements driver.Reattacher.
func (l *restoringLauncher) Reattach(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	w, err := l.Launcher.Reattach(ctx, spec, serve)
	l.note(w, spec)
	return w, err
}

func (l *restoringLauncher) note(w driver.Worker, spec driver.Spec) {
	if w, ok := w.(folderedWorker); ok {
		l.add(launched{folderedWorker: w, id: spec.Worker, isPerSession: spec.Settings.PerSession})
	}
}

func (l *restoringLauncher) add(workers ...launched) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.workers = append(l.workers, workers...)
}

// takeFolderless returns the live workers that have lost their own folder. It forgets those, and the ended ones.
func (l *restoringLauncher) takeFolderless() (lost []launched) {
	l.mu.Lock()
	all := l.workers
	l.workers = nil
	l.mu.Unlock()
	for _, w := range all {
		hasFiles, isLost := w.LookAtFolder() // first, since the folder of a worker is removed after its end
		switch {
		case w.hasEnded():
		case isLost:
			lost = append(lost, w)
		default:
			w.hadFiles = w.hadFiles || hasFiles // A cleaner removes the files before their folder.
			l.add(w)
		}
	}
	return lost
}

func (w launched) hasEnded() bool {
	select {
	case <-w.Done():
		return true
	default:
		return false
	}
}
