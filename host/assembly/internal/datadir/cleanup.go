package datadir

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/plugin"
)

// CleanupConfig says where Cleanup looks. Its fields are those of assembly.CleanupConfig.
type CleanupConfig struct {
	DataDir    string // empty: none
	Instance   string // empty: DataDir itself and all its instances
	RunFolders bool   // Cleanup also looks at every run folder of this user
	DryRun     bool   // Cleanup reports, and changes nothing
}

// Cleanup removes what dead hosts left, and reports it. assembly.Cleanup states what it promises.
func Cleanup(ctx context.Context, cfg CleanupConfig) (Report, error) {
	c := &cleanup{
		dryRun: cfg.DryRun, allFolders: cfg.RunFolders, seen: map[string]bool{},
		report: Report{DryRun: cfg.DryRun, Folders: []Folder{}, Cgroups: []Cgroup{}},
	}
	dirs, err := cfg.dataDirs()
	if err != nil {
		return c.report, err
	}
	var errs []error
	for _, dir := range dirs {
		errs = append(errs, c.dataDir(ctx, dir))
	}
	if cfg.RunFolders {
		for _, base := range uniq(append(sharedRunBases(), runBaseOf(cfg.DataDir))...) {
			errs = append(errs, c.runFolders(ctx, base))
		}
	}
	if ctx.Err() == nil {
		c.cgroups()
	}
	return c.report, errors.Join(errs...)
}

// cgroups removes the cgroups whose guard is gone. Processes in a cgroup that carry no
// token can't be found otherwise. Their owner is certain only after every folder was
// looked at, so cgroups leaves them alone unless allFolders is set.
func (c *cleanup) cgroups() {
	for _, g := range shim.StaleCgroups() {
		known := c.reportedPIDs()
		g.Strays = slices.DeleteFunc(g.Strays, func(s shim.Stray) bool { return known[s.PID] })
		if !c.allFolders && len(g.Strays) > 0 {
			continue
		}
		gone := c.dryRun || g.Sweep()
		if !gone && len(g.Strays) == 0 {
			continue // a process has just joined it
		}
		found := Cgroup{Path: g.Path, Processes: []Process{}}
		for _, s := range g.Strays {
			found.Processes = append(found.Processes, Process{PID: s.PID, Command: s.Command, Outcome: c.outcomeOf(s)})
		}
		c.report.Cgroups = append(c.report.Cgroups, found)
	}
}

// outcomeOf says what became of a process that only its cgroup gave away.
func (c *cleanup) outcomeOf(s shim.Stray) Outcome {
	switch {
	case c.dryRun:
		return WouldEnd
	case s.Alive:
		return Stuck
	default:
		return Ended
	}
}

// reportedPIDs returns the processes that are in the report already.
func (c *cleanup) reportedPIDs() map[int]bool {
	pids := map[int]bool{}
	for _, f := range c.report.Folders {
		for _, p := range f.Processes {
			pids[p.PID] = true
		}
	}
	return pids
}

// dataDirs returns the data directories to look at. They may not exist.
func (cfg *CleanupConfig) dataDirs() (dirs []string, err error) {
	if cfg.DataDir, err = Absolute(cfg.DataDir); err != nil {
		return nil, err
	}
	dir, err := discover.InstanceDir(cfg.DataDir, cfg.Instance)
	switch {
	case err != nil || dir == "":
		return nil, err
	case cfg.Instance != "":
		return []string{dir}, nil
	}
	dirs = []string{dir}
	for _, name := range discover.Instances(dir) {
		dirs = append(dirs, filepath.Join(dir, discover.InstancesFolder, name))
	}
	return dirs, nil
}

func uniq(list ...string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}

// cleanup is the state of one call of Cleanup.
type cleanup struct {
	dryRun     bool
	allFolders bool            // it looks at every run folder of this user
	seen       map[string]bool // run folders that were looked at
	report     Report
}

// dataDir cleans up a data directory and its run folder.
func (c *cleanup) dataDir(ctx context.Context, data string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	run := runFolderOf(data)
	c.seen[run] = true
	f := Folder{State: Live, DataDir: data, RunDir: existing(run), HostPID: holderOf(data)}
	held, err := lockDataDir(data)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil // no host ever had it
	case errors.Is(err, errLocked):
		if heldByCleanup(data) {
			f.Note = "another cleanup has it"
		}
		c.add(f)
		return nil
	case err != nil:
		return dirError(data, err)
	}
	defer func() { _ = held.release() }() // the file's content doesn't matter
	f.HostPID = holderOf(run)
	return c.runFolder(f, run)
}

// existing returns path, or nothing where it doesn't exist.
func existing(path string) string {
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}

// runFolders cleans up the run folders below base that dataDir hasn't seen.
func (c *cleanup) runFolders(ctx context.Context, base string) error {
	if existing(base) == "" {
		return nil
	}
	if err := checkPrivate(base); err != nil {
		return err
	}
	var errs []error
	for _, run := range runFolders(base) {
		if c.seen[run] {
			continue
		}
		if err := ctx.Err(); err != nil {
			return errors.Join(append(errs, err)...)
		}
		data := ownerOf(run)
		if data != "" && runFolderOf(data) == run && existing(filepath.Join(data, lockFile)) != "" {
			errs = append(errs, c.dataDir(ctx, data))
			continue
		}
		errs = append(errs, c.runFolder(Folder{DataDir: data, RunDir: run, HostPID: holderOf(run)}, run))
	}
	return errors.Join(errs...)
}

// runFolder cleans up a run folder. The caller holds the lock of its data directory, if
// there is one.
func (c *cleanup) runFolder(f Folder, run string) error {
	held, state := claim(run)
	if state == "" && f.RunDir == run && f.DataDir == "" {
		return nil // it isn't a run folder, or was removed just now
	}
	f.State = state
	switch state {
	case Live:
		c.add(f)
		return nil
	case Waiting:
		f.HostPID = 0
		f.Note = "its host is dead; guard and shim keep its workers for the rest of orphan_grace"
		f.add(plugin.Kept(instanceOf(run)), Kept)
		c.add(f)
		return nil
	case Abandoned, "": // "": there's no run folder any more
		f.State, f.HostPID = Abandoned, 0
	}
	defer func() { _ = held.release() }() // fails if the lock file went with its folder
	r := findLeftovers(&f, run)
	if r.hasHost {
		f.State = Live
		c.add(f)
		return nil
	}
	err := c.sweep(&f, r)
	c.add(f)
	return err
}

// add puts a folder into the report, unless there's nothing to say about it.
func (c *cleanup) add(f Folder) {
	if f.isEmpty() {
		return
	}
	f.Processes, f.Removed, f.Records = orEmpty(f.Processes), orEmpty(f.Removed), orEmpty(f.Records)
	c.report.Folders = append(c.report.Folders, f)
}

// orEmpty replaces nil by an empty list, which JSON shows as [].
func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// sweep ends the processes of an abandoned folder, then removes the folder. The folder
// stays if a process is stuck.
func (c *cleanup) sweep(f *Folder, r leftovers) error {
	outcome := Ended
	if c.dryRun {
		outcome = WouldEnd
	}
	for _, instance := range r.instances {
		f.add(plugin.Sweep(instance, nil, c.dryRun), outcome)
		f.add(plugin.SweepRecorded(instance, r.records, c.dryRun), outcome)
	}
	if f.stuck() {
		f.Note = "it stays until its processes have ended"
		return nil
	}
	f.Removed = r.paths()
	for _, rec := range r.records {
		f.Records = append(f.Records, string(rec.Worker))
	}
	if c.dryRun {
		return nil
	}
	if r.data != "" {
		PruneLogs(LogDir(r.data), NoWorkers)
	}
	return r.remove()
}
