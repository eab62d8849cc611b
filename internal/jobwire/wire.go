package jobwire

import (
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// Tool is the reserved tool that takes a [Request].
const Tool = "snakepit.jobs"

// MaxValue is the size of the largest arguments, and of the largest result, that a job can have.
const MaxValue = 16 << 20

// Op is what a [Request] does.
type Op string

// The operations. Those that name a job by ID fail with call_not_found.
const (
	// Submit stores Request.Job, and answers with a [Job] once that is on disk. Without an ID the host makes one.
	Submit Op = "submit"
	// SubmitMany stores Request.Job once for each of Request.Parts, for a tool. It stores the first of them, at least one, and
	// answers with [Submitted]. The tool sends the others again, so an error is always that of a request's first part.
	SubmitMany Op = "submit_many"
	// Defer is Submit for a call that its door can make instead. It stores nothing, and answers with a [Job] without an ID,
	// if the host has no store or a call has the id.
	Defer Op = "defer"
	// Prepare checks Request.Job without the database, stores nothing, and answers with a [Prepared].
	Prepare Op = "prepare"
	// Get answers with a [Job].
	Get Op = "get"
	// Read answers with a [Record].
	Read Op = "record"
	// ReadNeeded answers a job's own tool with a [NeededPage].
	ReadNeeded Op = "needed"
	// Cancel ends a job, or asks its tool to stop, and answers with a [Job]. A job that has ended stays as it is.
	Cancel Op = "cancel"
	// CancelAll cancels the unfinished jobs that fit a filter, and RetryAll retries the failed ones. Both answer with a [Count],
	// and refuse an empty filter.
	CancelAll Op = "cancel_all"
	RetryAll  Op = "retry_all"
	// Retry makes a failed or cancelled job due now, and answers with a [Job]. Any other job gives conflict.
	Retry Op = "retry"
	// RunNow makes the next run of a repeating job due now, and answers with a [Job]. Any other job gives conflict, as does one that runs.
	RunNow Op = "run"
	// Delete removes an ended job, and answers with the [Job] as it was. DeleteAll removes the ended jobs that fit a filter, and
	// answers with a [Count]. Both give conflict for a job whose outcome another job still needs, and leave that job.
	Delete    Op = "delete"
	DeleteAll Op = "delete_all"
	// List answers with a [Page]: running jobs, then queued ones by their due times, then ended ones, the latest first.
	// With a Prefix, the order is that of the ids.
	List Op = "list"
	// Pause lets no further job start until Resume. Both are for operators, and answer with a [Summary].
	Pause  Op = "pause"
	Resume Op = "resume"
	// Summarize answers with a [Summary]. It's for operators.
	Summarize Op = "summary"
)

// Request is the arguments of [Tool].
type Request struct {
	Op  Op          `json:"op"`
	ID  string      `json:"id,omitempty"`
	Job *Submission `json:"job,omitempty"`

	// Parts has the encoded arguments of each job of SubmitMany. Their ids are ID, a hyphen, and a number that counts from First.
	Parts [][]byte `json:"parts,omitempty"`
	First int64    `json:"first,omitempty"`

	// WithNeeds has Cancel also cancel the jobs that the job needs.
	WithNeeds bool `json:"with_needs,omitempty"`

	// These are the filter. Only an operator sees the jobs of other callers.
	State   State  `json:"state,omitempty"`
	Session string `json:"session,omitempty"`
	Caller  string `json:"caller,omitempty"`
	Tool    string `json:"tool,omitempty"`
	Prefix  string `json:"prefix,omitempty"`   // of the id
	Since   int64  `json:"since_us,omitempty"` // the job has ended or is due from then on,
	Until   int64  `json:"until_us,omitempty"` // and before then

	After string `json:"after,omitempty"` // the last page's Next
	Limit int    `json:"limit,omitempty"` // zero: 100; at most 1000
	// IsRelative has an operator's List read Prefix and Session as each job's own caller names them, without the caller's prefix.
	// No index serves such a filter.
	IsRelative bool `json:"relative,omitempty"`
	// WithTotal has List count the jobs of all pages.
	WithTotal bool `json:"with_total,omitempty"`

	// Identity is sent only by a worker: the caller of the tool that asks, as the host has encoded it.
	Identity string `json:"identity,omitempty"`
}

// HasFilter reports whether a request narrows the jobs.
func (r Request) HasFilter() bool {
	return r.State != "" || r.Session != "" || r.Caller != "" || r.Tool != "" || r.Prefix != "" || r.Since != 0 || r.Until != 0
}

// Submission is a call and its plan. The call's fields mean what they do in driver.Request. The form of the result,
// Tables and Declared, is that of the request which carries the submission.
type Submission struct {
	Tool       string            `json:"tool"`
	Args       []byte            `json:"args"` // an encoded map
	Pool       string            `json:"pool,omitempty"`
	Session    string            `json:"session,omitempty"`
	MustExist  bool              `json:"must_exist,omitempty"`
	Idempotent bool              `json:"idempotent,omitempty"`
	Metadata   map[string]string `json:"metadata,omitempty"`
	Caller     string            `json:"caller,omitempty"`
	Priority   int               `json:"priority,omitempty"`
	Affinity   string            `json:"affinity,omitempty"`
	Concurrent bool              `json:"concurrent,omitempty"`

	At       int64  `json:"at_us,omitempty"`
	After    int64  `json:"after_us,omitempty"`
	Every    int64  `json:"every_us,omitempty"`
	Cron     string `json:"cron,omitempty"`
	Zone     string `json:"zone,omitempty"`
	Attempts int    `json:"attempts,omitempty"`
	Timeout  int64  `json:"timeout_us,omitempty"`
	Replace  bool   `json:"replace,omitempty"`
	// Needs are the ids of the jobs that must be done first, or with AnyEnd must have ended in any way.
	Needs  []string `json:"needs,omitempty"`
	AnyEnd bool     `json:"any_end,omitempty"`
	// Nonce is random, and stays when the submission is sent again. A job isn't replaced by the submission that has made it.
	Nonce string `json:"nonce,omitempty"`
}

// State says how far a job has come.
type State string

// The states. A job for later, and a repeating job between two runs, is queued.
const (
	Queued    State = "queued"
	Running   State = "running"
	Done      State = "done"
	Failed    State = "failed"
	Cancelled State = "cancelled"
)

// Job describes a stored job. ID and Session are as the asking caller names them.
type Job struct {
	ID        string `json:"id"`
	State     State  `json:"state"`
	Tool      string `json:"tool"`
	Pool      string `json:"pool,omitempty"` // empty: it runs a host tool
	Session   string `json:"session,omitempty"`
	Caller    string `json:"caller,omitempty"` // the name of the token or JWT subject that has submitted it
	Created   int64  `json:"created_us"`
	Due       int64  `json:"due_us,omitempty"` // of its present or next run; zero once it has ended
	Ended     int64  `json:"ended_us,omitempty"`
	Attempt   int    `json:"attempt"`  // how many attempts have ended, of this repetition
	Attempts  int    `json:"attempts"` // how many it may have
	Every     int64  `json:"every_us,omitempty"`
	Cron      string `json:"cron,omitempty"`
	Zone      string `json:"zone,omitempty"`
	RunOf     string `json:"run_of,omitempty"`     // the repeating job of which it's a run that has ended
	Needs     int    `json:"needs,omitempty"`      // how many jobs it needs
	BlockedBy string `json:"blocked_by,omitempty"` // one of them, which has failed or was cancelled
	WaitsFor  string `json:"waits_for,omitempty"`  // the limit that holds a due job back, and the cure

	// Digest is equal for equal calls. IsDeferred says that [Defer] has stored the job.
	Digest     uint64 `json:"digest,omitempty"`
	IsDeferred bool   `json:"deferred,omitempty"`

	IsPrepared bool      `json:"prepared,omitempty"` // it's stored only once a transaction commits; set by the client
	IsStopping bool      `json:"stopping,omitempty"` // it's cancelled, and its tool hasn't stopped yet
	Progress   *Progress `json:"progress,omitempty"` // of a running job, or how many of the jobs that it waits for have ended
	Error      *Failure  `json:"error,omitempty"`    // of its latest attempt, or the refusal that it waits after

	// No answer has these.
	IsDeclared bool   `json:"-" msgpack:"-"` // its submitter has asked for the declared form
	Yields     bool   `json:"-" msgpack:"-"` // its result is a list of chunks
	Run        string `json:"-" msgpack:"-"` // is unique, changes only when an outcome is stored, and so names the attempt's call
	FirstRun   string `json:"-" msgpack:"-"` // the Run of its first attempt
	OutcomeOf  string `json:"-" msgpack:"-"` // the Run whose outcome the job has; empty: it has none
	HasFailed  bool   `json:"-" msgpack:"-"` // that outcome is an error
	Ready      int64  `json:"-" msgpack:"-"` // from when a node may take it; zero: it isn't queued, or waits for another job
	// HasMissedRun says that a repeating job is still due when its next run is too. Only jobstore.Jobs.Get sets it.
	HasMissedRun bool `json:"-" msgpack:"-"`
}

// WithoutPrefix returns a job under the names that a caller with a prefix has for it.
func (j Job) WithoutPrefix(prefix string) Job {
	for _, name := range []*string{&j.ID, &j.Session, &j.RunOf, &j.BlockedBy} {
		*name = strings.TrimPrefix(*name, prefix)
	}
	return j
}

// Progress is the latest report of a running job.
type Progress struct {
	Done    float64 `json:"done"`
	Total   float64 `json:"total,omitempty"`
	Message string  `json:"message,omitempty"`
}

// Failure is the beginning of an error. Reading the job's result gives all of it.
type Failure struct {
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// Public is the error's public text, if its reason and message alone don't give that. The store keeps it, and no answer has it.
	Public string `json:"public_text,omitempty" msgpack:",omitempty"`
}

// PublicText is [errdefs.Error.PublicText] of the error that f begins. A Python exception without Public is private.
func (f *Failure) PublicText() string {
	e := errdefs.Error{Reason: errdefs.Reason(f.Reason), Message: f.Message, Public: f.Public}
	if e.Reason == errdefs.PythonException && f.Public == "" {
		return "an exception"
	}
	return e.PublicText()
}

// Page is a part of the list of jobs.
type Page struct {
	Jobs  []Job  `json:"jobs"`
	Next  string `json:"next,omitempty"`  // empty: this page is the last
	Total *Total `json:"total,omitempty"` // only for Request.WithTotal
}

// Total is how many jobs fit a filter.
type Total struct {
	Jobs         int  `json:"jobs"`
	IsLowerBound bool `json:"at_least,omitempty"` // counting has stopped early, so more may fit
}

// Submitted answers [SubmitMany].
type Submitted struct {
	IDs []string `json:"ids"`
}

// Count answers [CancelAll], [RetryAll] and [DeleteAll].
type Count struct {
	Jobs int64 `json:"jobs"`
}

// Summary describes the jobs of all callers.
type Summary struct {
	Queued    int64  `json:"queued"`
	Running   int64  `json:"running"`
	Bytes     int64  `json:"bytes"`                   // of all jobs, with those that have ended
	OldestDue int64  `json:"oldest_due_us,omitempty"` // the due time of the queued job that has been due for longest
	Paused    string `json:"paused,omitempty"`        // why no job starts, as a sentence; empty: jobs run
}

// Prepared is a checked job that a program stores in a transaction of its own.
type Prepared struct {
	Job    Job    `json:"job"`
	Schema string `json:"schema"` // has the store's tables; empty: snakepit
	Store  string `json:"store"`  // names the host or cluster, as its database does
	Key    string `json:"key"`    // the job's id in the store
	Record []byte `json:"record"` // only a host reads it
}

// ResultOfJob is the arguments of snakepit.result that leave named calls out. Without them, a named call with the id
// goes before a job.
type ResultOfJob struct {
	Stored bool `json:"stored"`
}

// AsksOnlyForJob reports whether the arguments of snakepit.result are those of [ResultOfJob].
func AsksOnlyForJob(args []byte) bool {
	var r ResultOfJob
	return values.Decode(args, &r) == nil && r.Stored
}

// Time converts a time of these messages.
func Time(us int64) time.Time {
	if us == 0 {
		return time.Time{}
	}
	return time.UnixMicro(us)
}

// Micros is the inverse of [Time]. It rounds up, so that no job starts early, and a time before 1970 stays a time.
func Micros(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return max(t.Add(time.Microsecond-1).UnixMicro(), 1)
}

// CheckArguments refuses encoded arguments that are too large to be stored.
func CheckArguments(args []byte) error {
	if len(args) <= MaxValue {
		return nil
	}
	e := errdefs.New(errdefs.PayloadTooLarge, "the job's arguments have %d bytes; at most %d are stored", len(args), MaxValue)
	e.Hint = "keep the data in a file or a bucket, and pass its name"
	return e
}
