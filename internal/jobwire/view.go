package jobwire

import (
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
	IsStopping bool          `json:"stopping,omitempty" doc:"it's cancelled, and its tool hasn't stopped yet"`
	Progress   *ProgressView `json:"progress,omitempty" doc:"the latest report of a running job"`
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
	Message string `json:"message" doc:"the beginning of its message; the job's result has all of the error"`
}

// View returns the job's form for JSON.
func (j Job) View() View {
	v := View{
		ID: j.ID, State: j.State, Tool: j.Tool, Pool: j.Pool, Session: j.Session, Caller: j.Caller,
		Created: Time(j.Created).UTC(), Due: Time(j.Due).UTC(), Ended: Time(j.Ended).UTC(), Attempt: j.Attempt, Attempts: j.Attempts,
		Every: float64(j.Every) / 1e6, Cron: j.Cron, Zone: j.Zone, IsStopping: j.IsStopping,
	}
	if f := j.Error; f != nil {
		v.Error = &FailureView{Reason: f.Reason, Message: f.Message}
	}
	if p := j.Progress; p != nil {
		v.Progress = &ProgressView{Done: tooltypes.Finite(p.Done), Total: tooltypes.Finite(p.Total), Message: p.Message}
	}
	return v
}

// StateNames lists the states, for a filter.
func StateNames() []string {
	return []string{string(Queued), string(Running), string(Done), string(Failed), string(Cancelled)}
}
