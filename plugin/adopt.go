package plugin

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// DeadHost is what another host of this machine and user has left.
type DeadHost struct {
	Dir      string // its run folder: its launcher's Config.Dir
	Instance string // what its workers' tokens begin with
}

// Adopt takes over the workers of a host of this machine that is dead, while its shim still
// keeps them. The workers that can be reattached and for which keep returns true become survivors,
// as [Launcher.Survivors] lists them, and are returned. All others are ended first. Only when
// they are gone, frozen workers go on, under this host's lease. From then on the dead host's
// shim belongs to this host, and ends with it or with its last worker; a later host of this instance doesn't find it.
//
// Adopt blocks until all of that is done. ctx bounds it, except for the ending. keep is called
// once for each worker that can be reattached. Adopt may be called while the launcher runs. It
// returns no survivors off Linux, or if the dead host has no workers. After an error nothing is
// adopted. Adopt fails with exists when that host lives or a third host has taken over from it, and
// with worker_not_found when its shim ends meanwhile.
func (l *Launcher) Adopt(ctx context.Context, e DeadHost, keep func(driver.WorkerID) bool) ([]driver.Survivor, error) {
	if e.Instance == "" || e.Instance == l.cfg.Instance {
		return nil, errdefs.New(errdefs.InvalidConfig, "can't adopt the workers of instance %q: the name is empty, or is this host's own", e.Instance)
	}
	left, err := l.spawner.takeOver(ctx, e)
	if err != nil {
		return nil, err
	}
	a := &adoption{l: l, from: e, kept: map[driver.WorkerID]*survivor{}}
	if err := a.take(ctx, left, keep); err != nil {
		a.undo(left)
		return nil, err
	}
	return a.finish(), nil
}

// adoption is one Adopt under way.
type adoption struct {
	l    *Launcher
	from DeadHost

	kept     map[driver.WorkerID]*survivor
	recorded []driver.WorkerID // the kept workers whose records undo has to erase
}

func (a *adoption) take(ctx context.Context, left []foreignShim, keep func(driver.WorkerID) bool) error {
	wanted := a.choose(left, keep)
	if err := a.record(); err != nil {
		return err // no worker may be kept without a record
	}
	for i, from := range left {
		if !wanted[i] {
			from.end()
			continue
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := from.keep(ctx); err != nil {
			return err
		}
	}
	return nil
}

// choose ends the workers that aren't to be kept. It reports for each shim whether a worker of
// it is kept.
func (a *adoption) choose(left []foreignShim, keep func(driver.WorkerID) bool) []bool {
	var ending sync.WaitGroup
	defer ending.Wait()
	wanted := make([]bool, len(left))
	for i, from := range left {
		for _, f := range from.found {
			if a.wants(f, keep) {
				a.kept[f.rec.Worker] = &survivor{rec: f.rec, frozen: f.frozen, adopt: f.adopt, incarnation: f.incarnation, foreign: true}
				wanted[i] = true
				continue
			}
			ending.Go(func() {
				f.end()
				a.removeDir(f.rec)
			})
		}
	}
	return wanted
}

func (a *adoption) wants(f foundProcess, keep func(driver.WorkerID) bool) bool {
	id := f.rec.Worker
	if isForkserver(id) {
		return false // each host starts its own forkservers
	}
	if why := a.unusable(f); why != "" {
		a.l.log(id).Warn("killing a worker of a dead host", "why", why, "pid", f.id.PID)
		return false
	}
	return keep(id)
}

// unusable says why a process can't be reattached. It returns "" if the process can be.
func (a *adoption) unusable(f foundProcess) string {
	switch {
	case !isTokenOf(f.rec.Token, a.from.Instance):
		return "its token isn't that host's"
	case a.kept[f.rec.Worker] != nil:
		return "another one has the same id"
	}
	if why := f.unusable(); why != "" {
		return why
	}
	switch {
	case f.incarnation == 0:
		return "its host didn't say as which incarnation it's attached"
	case !a.owns(f.rec.Dir):
		return "its folder isn't in that host's"
	}
	return ""
}

// owns reports whether dir is a worker's folder in the dead host's run folder. The check is needed
// because dir comes from a shim's note, which may name any path.
func (a *adoption) owns(dir string) bool {
	return filepath.Dir(dir) == filepath.Clean(a.from.Dir) && isWorkerDir(filepath.Base(dir))
}

// record writes the records of all kept workers at the same time, so that they share the
// ledger's syncs.
func (a *adoption) record() error {
	var mu sync.Mutex // guards errs and recorded
	var errs []error
	var writing sync.WaitGroup
	for id, s := range a.kept {
		a.l.gpus.assign(s.rec)
		writing.Go(func() {
			err := a.l.records.enter(s.rec)
			mu.Lock()
			defer mu.Unlock()
			if errdefs.ReasonOf(err) != errdefs.Exists { // else the row is another worker's
				a.recorded = append(a.recorded, id)
			}
			errs = append(errs, err)
		})
	}
	writing.Wait()
	return errors.Join(errs...)
}

// finish makes the kept workers survivors.
func (a *adoption) finish() []driver.Survivor {
	a.l.mu.Lock()
	defer a.l.mu.Unlock()
	var out []driver.Survivor
	for id, s := range a.kept {
		a.l.survivors[id] = s
		out = append(out, s.survivor(id))
	}
	slices.SortFunc(out, func(x, y driver.Survivor) int { return strings.Compare(string(x.Worker), string(y.Worker)) })
	return out
}

// undo ends everything that the adoption has taken over, and erases its records.
func (a *adoption) undo(left []foreignShim) {
	var ending sync.WaitGroup
	for _, from := range left {
		ending.Go(from.end)
	}
	ending.Wait()
	for id, s := range a.kept {
		a.l.gpus.release(id)
		a.removeDir(s.rec)
	}
	for _, id := range a.recorded {
		if err := a.l.records.erase(id); err != nil {
			a.l.log(id).Warn("the worker's record stays in the ledger", "err", err)
		}
	}
}

// removeDir removes the folder of a worker that is gone.
func (a *adoption) removeDir(rec ledger.Record) {
	if a.owns(rec.Dir) {
		_ = workerdir.Remove(rec.Dir) // nothing needs the sockets, stacks and work/ of a dead process
	}
}

// isForeign reports whether a record belongs to an adopted worker.
func (l *Launcher) isForeign(rec ledger.Record) bool {
	return rec.Err == nil && rec.Token != "" && !isTokenOf(rec.Token, l.cfg.Instance)
}

// forsakeForeign ends the adopted survivors that were never reattached: their shim ends with
// this host.
func (l *Launcher) forsakeForeign() {
	for _, s := range l.Survivors() {
		l.mu.Lock()
		sv := l.survivors[s.Worker]
		l.mu.Unlock()
		if sv != nil && sv.foreign {
			l.Forsake(s.Worker)
		}
	}
}

// tidyForeign ends what is left of workers that the last host of this instance had adopted.
// Processes below a live shim aren't touched: their first host may have come back to them, or
// another host has adopted them.
func (l *Launcher) tidyForeign(dead []ledger.Record) error {
	tokens := map[string]ledger.Record{}
	for _, rec := range dead {
		tokens[rec.Token] = rec
	}
	if len(tokens) == 0 {
		return nil
	}
	ours := func(token string) bool { return tokens[token].Token != "" }
	for _, o := range sweep(ours, exceptBelowShims) {
		l.logOrphan(tokens[o.Token].Worker, o)
	}
	for _, o := range scan(ours, alsoBelowShims) {
		delete(tokens, o.Token)
	}
	var errs []error
	for _, rec := range tokens {
		if !isWorkerDir(filepath.Base(rec.Dir)) {
			continue
		}
		// The data directory may have been another user's, or may come from another machine.
		if err := workerdir.Remove(rec.Dir); !errors.Is(err, os.ErrPermission) && !errors.Is(err, syscall.EROFS) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
