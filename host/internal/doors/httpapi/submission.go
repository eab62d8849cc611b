package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// submission is the body of POST /v1/jobs.
type submission struct {
	Tool       string          `json:"tool"`
	Arguments  json.RawMessage `json:"arguments"`
	ID         string          `json:"id"`
	Pool       string          `json:"pool"`
	Session    string          `json:"session"`
	Idempotent bool            `json:"idempotent"`

	At       *string `json:"at"`
	After    length  `json:"after"`
	Every    length  `json:"every"`
	Cron     string  `json:"cron"`
	Zone     string  `json:"zone"`
	Attempts uint16  `json:"attempts"`
	Timeout  length  `json:"timeout"`
	Replace  bool    `json:"replace"`

	Needs  []string `json:"needs"`
	AnyEnd bool     `json:"any_end"`
}

// readSubmission refuses an unknown field, since a job with a misspelt delay would run at once.
func readSubmission(text []byte) (s submission, _ error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(&s)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return s, malformed("the body's %s can't be this JSON %.40s", cmp.Or(wrong.Field, "content"), wrong.Value)
	}
	if err != nil {
		return s, malformed("the body: %.200s", strings.TrimPrefix(err.Error(), "json: "))
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return s, malformed("the body goes on after its JSON object")
	}
	if s.Tool == "" {
		return s, malformed("the body names no tool")
	}
	return s, nil
}

func malformed(format string, args ...any) *errdefs.Error {
	e := web.Refusal(http.StatusBadRequest, format, args...)
	e.Hint = `a job looks like {"tool": "report", "arguments": {"month": 5}, "after": "1h"}; /openapi.json has all fields`
	return e
}

// jobOf returns the job for a request, whose headers count where the body has no such field.
func (s submission) jobOf(req *request) (_ *jobwire.Submission, err error) {
	job := &jobwire.Submission{
		Tool: s.Tool, Pool: cmp.Or(s.Pool, req.Pool), Session: cmp.Or(s.Session, string(req.Session)), Idempotent: s.Idempotent,
		Metadata: req.Metadata, Priority: int(req.Priority),
		After: time.Duration(s.After).Microseconds(), Every: time.Duration(s.Every).Microseconds(), Cron: s.Cron, Zone: s.Zone,
		Attempts: int(s.Attempts), Timeout: cmp.Or(time.Duration(s.Timeout), req.timeout).Microseconds(), Replace: s.Replace,
		Needs: s.Needs, AnyEnd: s.AnyEnd,
	}
	if s.At != nil {
		at, err := time.Parse(time.RFC3339, *s.At)
		if err != nil {
			return nil, malformed("the body's at must be a time with its offset, like 2030-05-01T03:00:00Z")
		}
		job.At = jobwire.Micros(at)
	}
	job.Args, err = payloadOf(s.Arguments)
	if err != nil {
		return nil, err
	}
	return job, jobwire.CheckArguments(job.Args)
}

// length is a length of time in JSON: a number of seconds, or a text such as "1h30m".
type length time.Duration

// UnmarshalJSON implements json.Unmarshaler.
func (l *length) UnmarshalJSON(text []byte) error {
	if string(text) == "null" {
		return nil
	}
	plain := strings.Trim(string(text), `" `)
	d, err := config.ParseDuration(plain)
	if err != nil || d < 0 || plain == "" {
		return errors.New(`after, every and timeout take a number of seconds from 0 on, or a text like "1h30m"`)
	}
	*l = length(d)
	return nil
}
