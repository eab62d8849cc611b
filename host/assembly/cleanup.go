package assembly

import (
	"context"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
)

// CleanupConfig says where to look for what dead hosts left.
type CleanupConfig struct {
	// DataDir is a data directory; empty: none. If it doesn't exist there is nothing to
	// clean up.
	DataDir string
	// Instance is one of its instances; empty: the directory itself and all its
	// instances.
	Instance string
	// RunFolders adds every run folder of this user: those of private hosts, and of
	// other data directories.
	RunFolders bool
	// DryRun reports, and changes nothing.
	DryRun bool
}

// Cleanup removes what dead hosts left: processes that carry a worker's token or that a
// ledger names, run folders with their sockets, rows of ledgers, cgroups. It leaves a
// folder alone while a host has it, or while its workers wait for the next host. It
// holds each data directory's lock meanwhile, and a host that starts there waits.
//
// It blocks until the processes are gone, for at most a second each. It checks ctx
// between folders. The report is valid on an error too. Processes that can't be ended
// are in Report.Stuck and aren't an error. Their folders stay for the next Cleanup.
func Cleanup(ctx context.Context, cfg CleanupConfig) (Report, error) {
	return datadir.Cleanup(ctx, datadir.CleanupConfig(cfg))
}

// Report is what [Cleanup] found and did. It has these fields and methods:
//
//	DryRun  bool // nothing was changed
//	Folders []Folder
//	Cgroups []Cgroup
//
//	LeftBehind() bool     // whether dead hosts left something that no live or later host uses
//	Processes() []Process // all processes in the report
//	Stuck() []Process     // the processes that couldn't be ended
type Report = datadir.Report

// Folder is a data directory with its run folder, or the run folder of a private host. It has
// these fields:
//
//	State     State
//	DataDir   string // empty: the host was private
//	RunDir    string // empty: it's gone, for example after a restart of the machine
//	HostPID   int    // the process that has the folder, if State is Live; zero: unknown
//	Note      string
//	Processes []Process
//	Removed   []string // sockets, folders and files
//	Records   []string // workers whose rows in the ledger were stale
type Folder = datadir.Folder

// Cgroup is a cgroup whose guard is gone. It's removed once it's empty. It has these fields:
//
//	Path      string
//	Processes []Process // processes without a token, which only their cgroup gives away
type Cgroup = datadir.Cgroup

// Process is a process that a dead host left behind, found by its token, its record or
// its cgroup. It has these fields:
//
//	PID     int
//	Command string
//	Token   string // the last 8 digits of its worker's token; empty: it was found by its cgroup
//	Outcome Outcome
type Process = datadir.Process

// State is a string that says who uses a folder of a host.
type State = datadir.State

// These are the states of a folder. [Cleanup] touches only an abandoned folder.
const (
	// Live is "live": a host or another cleanup has the folder.
	Live State = datadir.Live
	// Waiting is "waiting": the folder's host is dead. Guard and shim keep its workers for
	// the next host, for the rest of orphan_grace.
	Waiting State = datadir.Waiting
	// Abandoned is "abandoned": no live host and no waiting worker uses the folder.
	Abandoned State = datadir.Abandoned
)

// Outcome is a string that says what became of a process.
type Outcome = datadir.Outcome

// These are the outcomes of a process.
const (
	Ended    Outcome = datadir.Ended    // "ended"
	WouldEnd Outcome = datadir.WouldEnd // "would_end": without DryRun it would be ended
	Kept     Outcome = datadir.Kept     // "kept": it waits for the next host
	Stuck    Outcome = datadir.Stuck    // "stuck": it couldn't be ended
)
