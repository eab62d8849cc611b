package mcptool

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	maxNoteBytes = 512 << 10 // of the notes that wait for one job's client
	noteCost     = 128       // what a note counts besides its text
)

// Visit is what one request wants of a job.
type Visit struct {
	Job     string         `json:"job"`
	Owner   string         `json:"owner"`
	Tool    string         `json:"tool"`
	Answers map[int]Answer `json:"answers"` // by the numbers of their questions
	Cancel  bool           `json:"cancel"`
	// Follow waits for news, and takes the job's notes and its result.
	Follow bool `json:"follow"`
	Asked  int  `json:"asked"` // Questions up to this number are no news.
	// Silence is set if another job visits, and no client. It's [Job.Silence] of that job.
	Silence *time.Duration `json:"silence,omitempty"`
}

// News is the state of a job at a visit.
type News struct {
	Notes     []Note     `json:"notes"`
	Questions []Question `json:"questions"`
	Status    string     `json:"status"` // the text of the last progress report
	Updated   time.Time  `json:"updated"`
	End       *End       `json:"end"` // nil: the job runs
}

// Note is a progress report or a line of the tool's log.
type Note struct {
	Progress *driver.Progress `json:"progress"`
	Level    string           `json:"level"`
	Text     string           `json:"text"`
}

// Question is a request of the tool to its client.
type Question struct {
	Number int             `json:"number"`
	Method string          `json:"method"`
	Params json.RawMessage `json:"params"`
	IsCopy bool            `json:"is_copy"` // of a question of another job with the same call

	answer chan Answer
	posed  time.Time
}

// Answer is the client's result for a question, or the reason why there is none.
type Answer struct {
	Result  json.RawMessage `json:"result,omitempty"`
	Failure string          `json:"failure"`
}

// End is a job's result or error. Most tasks have no Payload, because their calls' ids keep that.
type End struct {
	Payload []byte         `json:"payload"`
	Reason  errdefs.Reason `json:"reason"` // empty: the call has succeeded
	Failure string         `json:"failure"`
	Ran     bool           `json:"ran,omitempty"` // the failure is the outcome of a tool that has run
}

// Failed returns the end of a call with an error.
func Failed(err error) *End {
	e := errdefs.Of(err)
	return &End{Reason: e.Reason, Failure: e.Error(), Ran: e.Ran}
}

// Job is one call.
type Job struct {
	JobSpec

	// Secret lets the job's worker reach it. No client gets it.
	Secret string

	running sync.WaitGroup

	mu          sync.Mutex         // guards the fields below
	stop        context.CancelFunc // nil once the job has ended
	news        News
	changed     chan struct{} // closed and replaced at each change of news
	noteBytes   int
	dropped     int // the log lines for which there was no room
	asked       int
	left        bool // no client will come for the job any more
	visitors    int
	visited     time.Time // when the last visit has ended
	visitedCopy time.Time // when a client has last visited a job that copies the questions
}

// Note keeps a note for the client. It never waits, and drops what a slow client has no room for.
func (j *Job) Note(n Note) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if n.Progress != nil {
		j.news.Status = n.Progress.Message
	}
	switch {
	case j.Task:
	case j.noteBytes < maxNoteBytes:
		j.noteBytes += noteCost + len(n.Text)
		j.news.Notes = append(j.news.Notes, n)
	case n.Progress == nil:
		j.dropped++
	}
	j.announce()
}

// ask blocks until the client has answered, or ctx has ended.
func (j *Job) ask(ctx context.Context, q Question) Answer {
	q.answer, q.posed = make(chan Answer, 1), time.Now()
	number := j.pose(q)
	select {
	case a := <-q.answer:
		return a
	case <-ctx.Done():
		none := Answer{Failure: "the call has ended"}
		j.apply(Visit{Answers: map[int]Answer{number: none}})
		return none
	}
}

func (j *Job) pose(q Question) (number int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.asked++
	q.Number = j.asked
	j.news.Questions = append(j.news.Questions, q)
	if j.left {
		j.failQuestions()
	}
	j.announce()
	return q.Number
}

// leave fails the job's questions, now and from now on.
func (j *Job) leave() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.left = true
	j.failQuestions()
}

// failQuestions needs mu.
func (j *Job) failQuestions() {
	for _, q := range j.news.Questions {
		q.answer <- Answer{Failure: "the connection to the client has ended"}
	}
	j.news.Questions = nil
}

// Stop ends the context of the job's call.
func (j *Job) Stop() {
	j.mu.Lock()
	stop := j.stop
	j.mu.Unlock()
	if stop != nil {
		stop()
	}
}

// apply takes the answers and the cancel of a visit.
func (j *Job) apply(v Visit) {
	j.mu.Lock()
	j.news.Questions = slices.DeleteFunc(j.news.Questions, func(q Question) bool {
		answer, isAnswered := v.Answers[q.Number]
		if isAnswered {
			q.answer <- answer
		}
		return isAnswered
	})
	j.mu.Unlock()
	if v.Cancel {
		j.Stop()
		j.running.Wait()
	}
}

// read returns the news for a visit, and a channel that is closed at the next change.
func (j *Job) read(v Visit) (News, <-chan struct{}) {
	j.mu.Lock()
	defer j.mu.Unlock()
	news := j.news
	news.Questions = slices.DeleteFunc(slices.Clone(news.Questions), func(q Question) bool { return q.Number <= v.Asked })
	if !v.Follow {
		news.Notes = nil
		return news, j.changed
	}
	if j.dropped > 0 {
		news.Notes = append(news.Notes, Note{Level: "warning", Text: fmt.Sprintf("%d lines are left out, because the client read too slowly", j.dropped)})
	}
	j.news.Notes, j.noteBytes, j.dropped = nil, 0, 0
	return news, j.changed
}

func (j *Job) finish(end *End) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if end.Reason == errdefs.Deadline && j.asked > 0 {
		end.Failure += "; the wait for the client's answers counts, and @tool(task=True) gives a tool the time of stream_timeout"
	}
	j.news.Questions = nil // A detached call may still run, and mustn't take its cancel for a refusal.
	j.stop = nil           // It holds the values of the request's context.
	j.news.End = end
	j.announce()
}

// announce needs mu.
func (j *Job) announce() {
	j.news.Updated = time.Now()
	close(j.changed)
	j.changed = make(chan struct{})
}
