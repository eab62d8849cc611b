package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// rowOverhead is about what a job takes in the tables and indexes, beside its call and its outcome.
const rowOverhead = 512

// These states are only the store's.
const (
	// stateUnreadable is that of a job whose turn has come, and whose detail can't be read. Its row stays, and no list has it.
	stateUnreadable jobwire.State = "unreadable"
	// A job is waiting while a job that it needs hasn't ended, and blocked while one has failed. Callers see it as queued.
	stateWaiting jobwire.State = "waiting"
	stateBlocked jobwire.State = "blocked"
)

// job is a row of the table job. Times are microseconds since 1970.
type job struct {
	detail

	seq   int64
	id    string // empty: another job has replaced it while it ran
	owner string
	pool  string
	party string
	line  string // the jobs of one line run one at a time; empty: it's in none
	state jobwire.State
	at    int64 // when it's due, or when it has ended
	ready int64 // from when it may be taken; zero: it isn't queued, or isn't the first of its line
	taken int64 // when a node has taken it for its present run; zero: it isn't running

	parent int64 // the repeating job of which it's a run; zero: none

	call       []byte // nil: it wasn't read with the row
	unreadable []byte // the column detail, if that can't be read or the row doesn't match its checksum
}

// detail has what no query looks for.
type detail struct {
	Plan     plan   `json:"plan"`
	Tool     string `json:"tool"`
	Session  string `json:"session,omitempty"`
	Digest   uint64 `json:"digest"`
	Created  int64  `json:"created"`
	Sender   string `json:"sender,omitempty"` // is jobwire.Submission.Nonce
	Nonce    string `json:"nonce"`
	Serial   int64  `json:"serial,omitempty"`    // how many outcomes it has had
	FormerID string `json:"former_id,omitempty"` // of a job that was replaced while it ran

	IsDeclared bool `json:"declared,omitempty"` // is jobstore.New.IsDeclared
	IsDeferred bool `json:"deferred,omitempty"`
	Yields     bool `json:"yields,omitempty"`

	Party string `json:"party,omitempty"` // its own, while it stands aside
	Rank  int64  `json:"rank,omitempty"`  // its place among the jobs of a tool with max_running, until it has used an attempt

	Attempt  int               `json:"attempt,omitempty"`
	Refusals int               `json:"refusals,omitempty"` // in a row
	Crashes  int               `json:"crashes,omitempty"`  // of its workers, in a row
	Holder   string            `json:"holder,omitempty"`   // the start of the host that has taken it
	Lost     int64             `json:"lost,omitempty"`     // is jobstore.Run.Lost
	WasLost  bool              `json:"was_lost,omitempty"` // a node that was taken for lost may still make this attempt's call
	Stop     *jobwire.Failure  `json:"stop,omitempty"`     // why it was cancelled while it ran
	Progress *jobwire.Progress `json:"progress,omitempty"`
	Error    *jobwire.Failure  `json:"error,omitempty"`

	Needs   needs           `json:"needs,omitzero"`
	Needers int             `json:"needers,omitempty"` // how many jobs were submitted that need it
	Success jobwire.Attempt `json:"success,omitzero"`  // the attempt that has given its result; the table attempt has the others
	Runs    int64           `json:"runs,omitempty"`    // how many runs a repeating job has kept
	RunOf   string          `json:"run_of,omitempty"`  // the id of its parent

	HistorySize int64 `json:"history_size,omitempty"` // at least that of its rows in the table attempt
	CallSize    int64 `json:"call_size"`
	OutcomeSize int64 `json:"outcome_size,omitempty"` // zero: it has no outcome
	// OutcomeSerial is the Serial that followed its outcome, and HasFailed says that the outcome is an error.
	OutcomeSerial int64 `json:"outcome_serial,omitempty"`
	HasFailed     bool  `json:"failed,omitempty"`

	CallSum    checksum `json:"call_sum,omitempty"`
	OutcomeSum checksum `json:"outcome_sum,omitempty"`
}

const jobColumns = "seq, id, owner, pool, party, line, state, at, ready, taken, parent, detail"

// jobs returns the rows that a condition selects.
func (s statements) jobs(ctx context.Context, condition string, args ...any) (all []job, err error) {
	err = s.each(ctx, appendingTo(&all), "SELECT "+jobColumns+" FROM snakepit.job WHERE "+condition, args...)
	return all, err
}

func appendingTo(all *[]job) func(Row) error {
	return func(rows Row) error {
		j, err := scanJob(rows)
		*all = append(*all, j)
		return err
	}
}

// scanJob reads jobColumns, and then further columns.
func scanJob(rows Row, further ...any) (j job, err error) {
	var id sql.NullString
	var encoded []byte
	targets := []any{&j.seq, &id, &j.owner, &j.pool, &j.party, &j.line, &j.state, &j.at, &j.ready, &j.taken, &j.parent, &encoded}
	if err := rows.Scan(append(targets, further...)...); err != nil {
		return j, err
	}
	j.id = id.String
	if !j.readDetail(encoded, &j.detail) {
		j.detail, j.unreadable = detail{}, append([]byte{}, encoded...)
	}
	return j, nil
}

// values are in the order of jobColumns, and then the tool.
func (j job) values() []any {
	encoded := j.unreadable
	if encoded == nil {
		encoded = seal(j.detail, j.sealedColumns(j.state)) // Progress has only finite numbers.
	}
	var id *string
	if j.id != "" {
		id = new(j.id)
	}
	return []any{j.seq, id, j.owner, j.pool, j.party, j.line, string(j.state), j.at, j.ready, j.taken, j.parent, string(encoded), j.Tool}
}

func (j job) exists() bool { return j.seq != 0 }

func (j job) run() runID { return runID{j.Nonce, j.taken} }

func (j job) isUnfinished() bool {
	return j.state == jobwire.Queued || j.state == jobwire.Running || j.awaitsNeeds()
}

func (j job) awaitsNeeds() bool { return j.state == stateWaiting || j.state == stateBlocked }

func (j job) repeats() bool { return j.Plan.Every != 0 || j.Plan.Cron != "" }

// attemptName is jobwire.Job.Run.
func (j job) attemptName() string { return j.nameOfAttempt(j.Serial) }

func (j job) nameOfAttempt(serial int64) string {
	return fmt.Sprintf("%d-%s-%d", j.seq, j.Nonce, serial)
}

// seqOfAttempt is zero, which no job has, for a text that names no attempt.
func seqOfAttempt(name string) (seq int64) {
	_, _ = fmt.Sscanf(name, "%d-", &seq)
	return seq
}

func (j job) usage() (u usage) {
	if j.isUnfinished() {
		u.jobs = 1
	}
	if j.exists() {
		u.bytes = rowOverhead + j.CallSize + j.OutcomeSize + j.HistorySize + needOverhead*int64(j.Needs.Total)
	}
	return u
}

func (j job) describe() jobwire.Job {
	d := jobwire.Job{
		ID: cmp.Or(j.id, j.FormerID), State: j.state, Tool: j.Tool, Pool: j.pool, Session: j.Session, Caller: j.owner, Created: j.Created,
		Attempt: j.Attempt, Attempts: j.Plan.Attempts, Every: j.Plan.Every, Cron: j.Plan.Cron, Zone: j.Plan.Zone,
		IsStopping: j.Stop != nil, Progress: j.Progress, Error: j.Error,
		IsDeclared: j.IsDeclared, Yields: j.Yields, Run: j.attemptName(), FirstRun: j.nameOfAttempt(0),
		Digest: j.Digest, IsDeferred: j.IsDeferred, RunOf: j.RunOf, Needs: j.Needs.Total, Ready: j.ready,
	}
	if j.unreadable != nil {
		d.Error = failureOf(errDamagedRow())
	}
	if j.awaitsNeeds() {
		d.State, d.Progress = jobwire.Queued, &jobwire.Progress{Done: float64(j.Needs.Total - j.Needs.Open), Total: float64(j.Needs.Total)}
	}
	if j.state == stateBlocked {
		d.BlockedBy, d.Progress.Message = j.Needs.BlockedBy, "blocked: a job that it needs has failed or was cancelled"
	}
	if j.OutcomeSize > 0 {
		d.OutcomeOf, d.HasFailed = j.nameOfAttempt(j.OutcomeSerial-1), j.HasFailed
	}
	if j.isUnfinished() {
		d.Due = j.at
	} else {
		d.Ended = j.at
	}
	return d
}

// The lines. A job without a session gets the line of its id if it repeats or replaces a running job, so that no runs overlap.
func lineOfSession(session string) string { return "session " + session }
func lineOfID(id string) string           { return "id " + id }

func failureOf(err error) *jobwire.Failure { return failureWithin(err, shorten) }

func failureWithin(err error, cut func(string) string) *jobwire.Failure {
	if err == nil {
		return nil
	}
	e := errdefs.Of(err)
	f := &jobwire.Failure{Reason: string(e.Reason), Message: cut(e.Message)}
	if public := cut(e.PublicText()); public != f.PublicText() {
		f.Public = public
	}
	return f
}

// shorten cuts a text that each look at a job reads.
func shorten(text string) string {
	const most = 500
	if len(text) > most {
		text = text[:most-len("…")] + "…"
	}
	return strings.ToValidUTF8(text, "")
}

// isStorable reports whether PostgreSQL takes a text. Any other would fail the whole transaction.
func isStorable(text string) bool { return utf8.ValidString(text) && !strings.Contains(text, "\x00") }

func errNoJob(id string) error {
	e := errdefs.New(errdefs.CallNotFound, "no stored job has the id %q", names.Cut(id))
	e.Hint = "a job belongs to the caller that has submitted it, and is forgotten job_ttl after its end"
	return e
}
