package drivertest

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Inherit makes the workers that the host of last has left the survivors of l. Call it before l's host runs.
func (l *Launcher) Inherit(last *Launcher) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.survivors = map[driver.WorkerID]*Worker{}
	for _, w := range last.Left() {
		l.survivors[w.Spec.Worker] = w
	}
}

// Left returns the workers that were left to the next host.
func (l *Launcher) Left() []*Worker {
	return slices.DeleteFunc(l.Workers(), func(w *Worker) bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return !w.left
	})
}

// Survivors implements driver.Reattacher.
func (l *Launcher) Survivors() (all []driver.Survivor) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(l.survivors)) {
		all = append(all, driver.Survivor{Worker: id, Pool: l.survivors[id].Spec.Pool})
	}
	return all
}

// Reattach implements driver.Reattacher. The new worker has the pid of the old one.
func (l *Launcher) Reattach(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	before := l.takeSurvivor(spec.Worker)
	if before == nil {
		return nil, errdefs.New(errdefs.WorkerNotFound, "no worker %s was left", spec.Worker)
	}
	if !reflect.DeepEqual(before.Spec.Command, spec.Command) {
		return nil, errdefs.New(errdefs.StartFailed, "another command started worker %s", spec.Worker)
	}
	if l.OnReattach != nil {
		if err := l.OnReattach(ctx, spec); err != nil {
			return nil, err
		}
	}
	w := newWorker(l, spec, serve, before.pid)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.workers = append(l.workers, w)
	return w, nil
}

// Forsake implements driver.Reattacher.
func (l *Launcher) Forsake(id driver.WorkerID) {
	if l.takeSurvivor(id) == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forsaken = append(l.forsaken, id)
}

// Forsaken returns the survivors that were forsaken.
func (l *Launcher) Forsaken() []driver.WorkerID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.forsaken)
}

func (l *Launcher) takeSurvivor(id driver.WorkerID) *Worker {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.survivors[id]
	delete(l.survivors, id)
	return w
}

// Leave implements driver.Worker.
func (w *Worker) Leave() {
	w.mu.Lock()
	w.left = w.left || w.alive()
	w.mu.Unlock()
	w.die(nil)
}

// LastLoss implements driver.Launcher.
func (*Launcher) LastLoss() time.Time { return time.Time{} }

// ExpectLoss implements driver.Launcher.
func (*Launcher) ExpectLoss() {}

// ReleasePool implements driver.Launcher.
func (*Launcher) ReleasePool(string) {}
