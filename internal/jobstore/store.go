package jobstore

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// File is a single host's store, in its data directory.
const File = "stored-jobs/jobs.db"

// TallyOf names the file that counts the commits of the store at path. It lies beside the store's folder, and so outlasts that.
func TallyOf(path string) string { return filepath.Dir(path) + ".commits" }

// ErrDamaged is the cause of the error for a store whose file is damaged. Another try gets it again.
var ErrDamaged = errors.New("the store is damaged")

// ErrTaken is the cause of the error for a store that another cluster uses.
var ErrTaken = errors.New("another cluster uses the store")

// Driver opens one kind of database.
type Driver interface {
	// Open makes or migrates the store if needed. It bounds each step but a migration. It fails with invalid_config for a
	// database that refuses, and with [ErrTaken]; with version_mismatch for a later format, which it leaves alone; and with [ErrDamaged].
	Open(ctx context.Context, cfg Config) (Store, error)
	// Check fails as Submit does for a job's plan and names. It needs no store.
	Check(job New) error
}

// Config describes a store.
type Config struct {
	URL  string // the knob job_database; empty: the store is the file at Path
	Path string // its folder has the node's own files, also with a URL
	// Owner is the id of the host's registry. A store that another owner has left is paused.
	Owner string
	// HasLostRegistry says that Owner's registry has begun empty, in the place of a lost one.
	HasLostRegistry bool
	// Node is the id of this node, which stays through its restarts.
	Node string
	// AllNodesAreCurrent reports whether each node reads this version's format. Until then Open migrates nothing.
	AllNodesAreCurrent func() bool
	// TTL is how long a job stays after its end. A failed one, and a run of a repeating job, stays for RecordTTL as a record,
	// whose id and room are free for new jobs.
	TTL, RecordTTL time.Duration
	// MaxJobs bounds one caller's unfinished jobs, and MaxBytes the size of all its jobs.
	MaxJobs, MaxBytes int64
	// Limits returns how many runs of each pool this node may hold now. The empty name is that of host tools.
	Limits func() map[string]int
	// Run makes one attempt. ctx ends with Store.Run.
	Run func(ctx context.Context, run Run) Outcome
	// Release says that an attempt's outcome is stored, and that no other node has held the attempt. So none asks for its call again.
	Release func(ctx context.Context, attempt string)
	// Failed tells of a stored error. isFinal is false if the job is tried again. It doesn't block.
	Failed func(job jobwire.Job, err error, isFinal bool)
	// Refusal says why no job of a tool should start now, with RetryAfter; nil: they may. IsSuspect reports whether a tool was
	// refused lately, and hasn't run a job since. Neither blocks.
	Refusal   func(pool, tool string) error
	IsSuspect func(pool, tool string) bool
	// MaxRunning returns how many jobs of a tool may run on all nodes together; zero: any number. It doesn't block.
	MaxRunning func(pool, tool string) int
	Log        hclog.Logger
}

// Store keeps jobs, and hands each to Config.Run in its turn. It's safe for concurrent use.
type Store interface {
	Jobs

	// Run serves until ctx ends, stores the outcomes of the last runs, and closes the database. The other methods need it.
	Run(ctx context.Context)
	// SetPaused keeps further jobs from starting on all nodes, or lets them.
	SetPaused(ctx context.Context, paused bool) error
	Summary(ctx context.Context) (jobwire.Summary, error)
	// IsWithdrawn reports whether the job of a jobwire.Job.Run was replaced, cancelled or paused since. It's false if the store can't tell.
	IsWithdrawn(ctx context.Context, attempt string) bool
	// EachWaiting passes the jobs that fit a filter and may still start a call to see, each with its New.Call, until see returns
	// false. That includes each running job that wasn't cancelled or replaced.
	EachWaiting(ctx context.Context, filter Filter, see func(job jobwire.Job, call []byte) bool) error
	// Now returns the time of the database, which all times of jobs are of. It doesn't block.
	Now() time.Time
	// Census doesn't block.
	Census() Census
	// EraseSession cancels a session's jobs, waits until they have ended, and deletes them all. It fails with conflict if another
	// job still needs one of them.
	EraseSession(ctx context.Context, session string) error
	// Scrub blocks until this node's files have no byte of the jobs that were deleted before. Writes to SQLite wait meanwhile.
	Scrub(ctx context.Context) error
	// Snapshot copies a store that is a file to a new file. It fails with [ErrDamaged] for a damaged store.
	Snapshot(ctx context.Context, path string) error
}

// Jobs has what callers do with jobs. A method with an id fails with call_not_found.
type Jobs interface {
	// Submit returns when the job is on disk. Errors: invalid_arguments for its plan, conflict, rate_limited.
	Submit(ctx context.Context, job New) (jobwire.Job, error)
	// SubmitMany stores the first of some jobs in their order with one sync, and returns how many. That is at least one, or else
	// it fails as Submit does for the first job.
	SubmitMany(ctx context.Context, jobs []New) (stored int, err error)
	// Prepare checks a job for a program's own transaction. It doesn't ask the database, since that transaction may hold the last
	// connection of a pooler. So the job's id and its needs are checked after the commit, and no quota refuses the job.
	Prepare(job New) (jobwire.Prepared, error)
	Get(ctx context.Context, id string) (jobwire.Job, error)
	// Await blocks until a job has an outcome, and returns its result or its error. It calls see with the job at each look, also
	// at the last, and ends with its error.
	Await(ctx context.Context, id string, see func(jobwire.Job) error) ([]byte, error)
	// Read gives a job's record, whose Args are New.Call.
	Read(ctx context.Context, id string) (jobwire.Record, error)
	// ReadNeeded gives the outcomes that the job of a jobwire.Job.Run needs.
	ReadNeeded(ctx context.Context, attempt, after string) (jobwire.NeededPage, error)
	Cancel(ctx context.Context, id string) (jobwire.Job, error)
	// CancelWithNeeds also cancels the jobs that a job needs, and theirs.
	CancelWithNeeds(ctx context.Context, id string) (jobwire.Job, error)
	// CancelAll gives the unfinished jobs that fit a filter the error why, and counts them.
	CancelAll(ctx context.Context, filter Filter, why error) (int64, error)
	Retry(ctx context.Context, id string) (jobwire.Job, error)
	// RunNow makes the next run of a repeating job due now. It fails with conflict for any other job, and for one that runs.
	RunNow(ctx context.Context, id string) (jobwire.Job, error)
	// RetryAll retries the jobs that fit a filter with a state, the oldest first, and counts them.
	RetryAll(ctx context.Context, filter Filter) (int64, error)
	// Delete removes an ended job with its arguments, result and attempts, and returns it as it was. It fails with conflict for an
	// unfinished job, and for one whose outcome another job still needs.
	Delete(ctx context.Context, id string) (jobwire.Job, error)
	// DeleteAll deletes the ended jobs that fit a filter, and counts them. It fails with conflict if it has kept some that are needed.
	DeleteAll(ctx context.Context, filter Filter) (int64, error)
	List(ctx context.Context, filter Filter, after string, limit int) (jobwire.Page, error)
	// Total counts the jobs that fit a filter. It gives a lower bound if each index for the filter has more than most entries.
	Total(ctx context.Context, filter Filter, most int) (jobwire.Total, error)
}

// New is a job that the host has checked, but for its plan.
type New struct {
	ID    string
	Owner string // the token or JWT subject; empty: a program or user of the host
	Party string // takes turns with other parties
	// Plan has the tool, its pool, the session, whether the job is idempotent, and when it runs. It has no arguments, and its needs have the host's ids.
	Plan   jobwire.Submission
	Digest uint64 // is equal for equal calls
	Call   []byte // becomes Run.Call
	// IsDeclared says that the submitter has asked for the declared form of the result.
	IsDeclared bool
	IsDeferred bool // jobwire.Defer has made it, so its id is the key of a call
	Yields     bool // the tool gives chunks
	// SessionLeft is how long the job's session lives without a call from now, and SessionTTL from a run; zero: for ever.
	SessionLeft, SessionTTL time.Duration
}

// Filter selects jobs. An empty field lets every job through.
type Filter struct {
	State          jobwire.State
	Owner, Session string
	IsUnowned      bool // only the jobs without an owner
	Tool           string
	Prefix         string // of the id
	Since, Until   int64  // the job has ended or is due in between
	// RelativePrefix and RelativeSession are Prefix and Session as they follow the name of a job's owner and a slash.
	RelativePrefix, RelativeSession string
	// Spares says which jobs CancelAll, RetryAll and DeleteAll leave as they are; nil: none.
	Spares func(jobwire.Job) bool
}

// Tool names a tool of a pool.
type Tool struct{ Pool, Name string }

// Census is what the store knew a moment ago.
type Census struct {
	jobwire.Summary

	OldestPool string                   // of the job of OldestDue
	Unreadable int64                    // how many jobs have rows that can't be read, and so don't run
	HasBlocked bool                     // a job waits for one that has failed or was cancelled
	Ended      map[jobwire.State]uint64 // by this process
	Trouble    error                    // why the database can't be used; nil: it can

	// RunningOf counts the running jobs of all nodes. Nobody changes the map.
	RunningOf map[Tool]int

	// DamagedFinished counts the finished jobs whose rows this process has found damaged. The store may have more.
	DamagedFinished int
}
