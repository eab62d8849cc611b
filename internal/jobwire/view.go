package jobwire

import (
	"encoding/json"
	"time"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// View is a [Job] as HTTP and the command line show it in JSON: with times as text, and durations in seconds.
type View struct {
	ID         string        `json:"id" doc:"the job's id"`
	State      State         `json:"state" doc:"queued, running, done, failed or cancelled"`
	Tool       string        `json:"tool" doc:"the tool that it runs"`
	Pool       string        `json:"pool,omitempty" doc:"the tool's pool; absent for a host tool"`
	Session    string        `json:"session,omitempty" doc:"the session in which it runs"`
	Caller     string        `json:"caller,omitempty" doc:"the token or JWT subject that has submitted it"`
	Created    time.Time     `json:"created_at" doc:"when it was submitted"`
	Due        time.Time     `json:"due_at,omitzero" doc:"when its present or next run is due"`
	Ended      time.Time     `json:"ended_at,omitzero" doc:"when it ended"`
	Attempt    int           `json:"attempt" doc:"how many attempts have ended, of this repetition"`
	Attempts   int           `json:"attempts" doc:"how many attempts it may have"`
	Every      float64       `json:"every,omitempty" doc:"the interval at which it repeats"`
	Cron       string        `json:"cron,omitempty" doc:"the cron line by which it repeats"`
	Zone       string        `json:"zone,omitempty" doc:"the time zone of the cron line"`
	RunOf      string        `json:"run_of,omitempty" doc:"the repeating job of which it's a run"`
	Needs      int           `json:"needs,omitempty" doc:"how many jobs it needs"`
	BlockedBy  string        `json:"blocked_by,omitempty" doc:"one of them, which has failed or was cancelled"`
	WaitsFor   string        `json:"waits_for,omitempty" doc:"the limit that holds a due job back, max_running or job_share, and the cure"`
	IsStopping bool          `json:"stopping,omitempty" doc:"it's cancelled, and its tool hasn't stopped yet"`
	Progress   *ProgressView `json:"progress,omitempty" doc:"the latest report of a running job, or how many of the jobs that it waits for have ended"`
	Error      *FailureView  `json:"error,omitempty" doc:"the error of its latest attempt, or the refusal that it waits after"`
}

// ProgressView is the [Progress] of a [View].
type ProgressView struct {
	Done    float64 `json:"done" doc:"how much is done"`
	Total   float64 `json:"total" doc:"of how much; 0: unknown"`
	Message string  `json:"message" doc:"the tool's text"`
}

// FailureView is the [Failure] of a [View].
type FailureView struct {
	Reason  string `json:"reason" doc:"the error's reason"`
	Message string `json:"message" doc:"its message, of which a list has only the beginning; the job's result has all of the error"`
}

// View returns the job's form for JSON.
func (j Job) View() View {
	v := View{
		ID: j.ID, State: j.State, Tool: j.Tool, Pool: j.Pool, Session: j.Session, Caller: j.Caller,
		Created: Time(j.Created).UTC(), Due: Time(j.Due).UTC(), Ended: Time(j.Ended).UTC(), Attempt: j.Attempt, Attempts: j.Attempts,
		Every: float64(j.Every) / 1e6, Cron: j.Cron, Zone: j.Zone, IsStopping: j.IsStopping,
		RunOf: j.RunOf, Needs: j.Needs, BlockedBy: j.BlockedBy, WaitsFor: j.WaitsFor, Error: j.Error.view(),
	}
	if p := j.Progress; p != nil {
		v.Progress = &ProgressView{Done: tooltypes.Finite(p.Done), Total: tooltypes.Finite(p.Total), Message: p.Message}
	}
	return v
}

func (f *Failure) view() *FailureView {
	if f == nil {
		return nil
	}
	return &FailureView{Reason: f.Reason, Message: f.Message}
}

// RecordView is a [Record] as HTTP and the command line show it in JSON.
type RecordView struct {
	View

	Arguments    json.RawMessage `json:"arguments,omitempty" doc:"its arguments, if the reader may have them"`
	Result       json.RawMessage `json:"result,omitempty" doc:"its result, if it has one that the reader may have"`
	History      []AttemptView   `json:"history" doc:"its last 100 attempts that have ended, the oldest first"`
	Needed       []string        `json:"needed,omitempty" doc:"the ids of the jobs that it needs"`
	NeededStates []State         `json:"needed_states,omitempty" doc:"the states of those jobs, in the same order"`
	Call         string          `json:"call,omitempty" doc:"the call id of its present or next attempt, as in the tool's log lines"`
}

// AttemptView is an [Attempt] of a [RecordView].
type AttemptView struct {
	Began     time.Time    `json:"began_at" doc:"when a node took the job"`
	Ended     time.Time    `json:"ended_at" doc:"when the attempt ended"`
	Node      string       `json:"node,omitempty" doc:"the node that ran it"`
	Worker    string       `json:"worker,omitempty" doc:"the worker that ran it"`
	Call      string       `json:"call,omitempty" doc:"its call id, as in the tool's log lines"`
	Error     *FailureView `json:"error,omitempty" doc:"its error"`
	Traceback string       `json:"traceback,omitempty" doc:"the error's traceback, of which a long one lacks its middle; only for operators"`
}

// View returns the record's form for JSON. A value that toJSON can't convert becomes a text that says why.
func (r Record) View(toJSON func([]byte) (json.RawMessage, error)) RecordView {
	convert := func(encoded []byte) []byte {
		if len(encoded) == 0 {
			return nil
		}
		text, err := toJSON(encoded)
		if err != nil {
			text, _ = json.Marshal("(it has no form in JSON: " + err.Error() + ")") // A string has an encoding.
		}
		return text
	}
	v := RecordView{View: r.Job.View(), Arguments: convert(r.Args), Result: convert(r.Result), History: []AttemptView{}, Needed: r.Needs}
	v.NeededStates, v.Call = r.NeedStates, r.Call
	for _, a := range r.Attempts {
		v.History = append(v.History, AttemptView{Time(a.Began).UTC(), Time(a.Ended).UTC(), a.Node, a.Worker, a.Call, a.Error.view(), a.Traceback})
	}
	return v
}

// StateNames lists the states, for a filter.
func StateNames() []string {
	return []string{string(Queued), string(Running), string(Done), string(Failed), string(Cancelled)}
}
