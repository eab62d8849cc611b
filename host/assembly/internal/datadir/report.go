package datadir

// State says who uses a folder of a host.
type State string

// These are the states of a folder.
const (
	// Live is the state of a folder that a host or another cleanup has. It isn't touched.
	Live State = "live"
	// Waiting is the state of a folder whose host is dead, and whose workers guard and shim
	// keep for the rest of orphan_grace, for the next host. It isn't touched.
	Waiting State = "waiting"
	// Abandoned is the state of a folder that no live host and no waiting worker uses.
	Abandoned State = "abandoned"
)

// Report is what [Cleanup] found and did.
type Report struct {
	DryRun  bool     `json:"dry_run"` // nothing was changed
	Folders []Folder `json:"folders"`
	Cgroups []Cgroup `json:"cgroups"`
}

// Cgroup is a cgroup whose guard is gone. It's removed once it's empty.
type Cgroup struct {
	Path      string    `json:"path"`
	Processes []Process `json:"processes"` // processes without a token, which only their cgroup gives away
}

// Folder is a data directory with its run folder, or the run folder of a private host.
type Folder struct {
	State     State     `json:"state"`
	DataDir   string    `json:"data_dir"` // empty: the host was private
	RunDir    string    `json:"run_dir"`  // empty: it's gone, for example after a restart of the machine
	HostPID   int       `json:"host_pid"` // the process that has the folder, if State is live; zero: unknown
	Note      string    `json:"note"`
	Processes []Process `json:"processes"`
	Removed   []string  `json:"removed"` // sockets, folders and files
	Records   []string  `json:"records"` // workers whose rows in the ledger were stale
}

// isEmpty reports whether there's nothing to say about an abandoned folder.
func (f *Folder) isEmpty() bool {
	return f.State == Abandoned && f.Note == "" && len(f.Processes)+len(f.Removed)+len(f.Records) == 0
}

// Outcome is what became of a process.
type Outcome string

// These are the outcomes of a process.
const (
	Ended    Outcome = "ended"
	WouldEnd Outcome = "would_end" // with DryRun: it would be ended
	Kept     Outcome = "kept"      // it waits for the next host
	Stuck    Outcome = "stuck"     // it couldn't be ended
)

// Process is a process that a dead host left behind, found by its token, its record or
// its cgroup.
type Process struct {
	PID     int     `json:"pid"`
	Command string  `json:"command"`
	Token   string  `json:"token"` // the last 8 digits of its worker's token; empty: it was found by its cgroup
	Outcome Outcome `json:"outcome"`
}

// LeftBehind reports whether dead hosts left something that no live or later host uses.
func (r Report) LeftBehind() bool {
	for _, f := range r.Folders {
		if f.State == Abandoned {
			return true
		}
	}
	return len(r.Cgroups) > 0
}

// Stuck returns the processes that couldn't be ended.
func (r Report) Stuck() []Process {
	var stuck []Process
	for _, p := range r.Processes() {
		if p.Outcome == Stuck {
			stuck = append(stuck, p)
		}
	}
	return stuck
}

// Processes returns all processes in the report.
func (r Report) Processes() []Process {
	var all []Process
	for _, f := range r.Folders {
		all = append(all, f.Processes...)
	}
	for _, g := range r.Cgroups {
		all = append(all, g.Processes...)
	}
	return all
}
