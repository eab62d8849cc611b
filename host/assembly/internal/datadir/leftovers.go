package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/plugin"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// leftovers are the files and ledger rows of a dead host. Its processes aren't among
// them.
type leftovers struct {
	run       string   // the run folder; empty: it's gone
	data      string   // the data directory; empty: the host was private
	instances []string // the instances whose tokens its processes carry
	records   []ledger.Record
	hasHost   bool // a live host has the ledger open
}

// findLeftovers reads what a dead host left. A ledger that can't be read becomes the
// folder's Note.
func findLeftovers(f *Folder, run string) leftovers {
	r := leftovers{run: existing(run), data: existing(f.DataDir)}
	if r.run == "" && r.data == "" {
		return r
	}
	records, err := ledger.Read(r.ledger())
	switch {
	case errdefs.ReasonOf(err) == errdefs.Conflict:
		r.hasHost = true
	case err != nil: // the next start sets it aside; tokens still identify the processes
		f.Note = "its ledger can't be read: " + err.Error()
	}
	r.records = records
	names := []string{instanceOf(run)}
	if name, err := instanceOfData(r.data); err == nil && r.data != "" {
		names = append(names, name)
	}
	for _, name := range uniq(names...) {
		if name != "" {
			r.instances = append(r.instances, name)
		}
	}
	return r
}

// ledger is the path of the host's ledger.
func (r leftovers) ledger() string {
	if r.data == "" {
		return filepath.Join(r.run, ledgerFile)
	}
	return filepath.Join(r.data, ledgerFile)
}

// paths returns the sockets, folders and files that remove removes.
func (r leftovers) paths() []string {
	var all []string
	if r.run != "" {
		_ = filepath.WalkDir(r.run, func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.Type() == fs.ModeSocket {
				all = append(all, path)
			}
			return nil // remove reports what can't be removed
		})
		all = append(all, r.run)
	}
	if r.data != "" && existing(filepath.Join(r.data, recordFile)) != "" {
		all = append(all, filepath.Join(r.data, recordFile))
	}
	return all
}

// remove removes the run folder, host.json and the ledger's rows.
func (r leftovers) remove() error {
	var errs []error
	if r.run != "" {
		errs = append(errs, workerdir.RemoveRun(r.run))
	}
	if r.data == "" {
		return errors.Join(errs...)
	}
	errs = append(errs, ignoreMissing(os.Remove(filepath.Join(r.data, recordFile))))
	return errors.Join(append(errs, r.forget())...)
}

// forget erases the ledger's rows.
func (r leftovers) forget() error {
	if len(r.records) == 0 {
		return nil
	}
	l, err := ledger.Open(r.ledger(), ledger.Options{})
	if err != nil {
		return err
	}
	var errs []error
	for _, rec := range r.records {
		errs = append(errs, l.Erase(rec.Worker))
	}
	return errors.Join(append(errs, l.Close())...)
}

// add reports processes. A process that is alive although it was ended is Stuck.
func (f *Folder) add(orphans []plugin.Orphan, outcome Outcome) {
	for _, o := range orphans {
		p := Process{PID: o.PID, Command: o.Command, Token: o.Token[max(0, len(o.Token)-8):], Outcome: outcome}
		if outcome == Ended && o.Alive {
			p.Outcome = Stuck
		}
		f.Processes = append(f.Processes, p)
	}
}

func (f *Folder) stuck() bool {
	for _, p := range f.Processes {
		if p.Outcome == Stuck {
			return true
		}
	}
	return false
}
