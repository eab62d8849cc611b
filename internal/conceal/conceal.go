// Package conceal keeps the texts of unexpected exceptions, invalid results and failed starts from callers that aren't
// operators. Such a text may quote a password or another caller's data. The caller gets an id, and the log gets the text under that id.
package conceal

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxRemembered is how many ids are known as logged.
	maxRemembered = 4096
	maxLogged     = 16 << 10
	// textsAMinute are logged of one tool. Beyond maxCountedTools, further tools share one such allowance.
	textsAMinute    = 10
	maxCountedTools = 32

	idMark  = "internal error "
	idBytes = 6

	logHint       = "`snakepit calls` or the host's log has the text under this id"
	exceptionHint = logHint + "; to show its callers a text, a tool raises a class of snakepit.errors"
)

// Log writes the concealed texts. It's safe for concurrent use. A nil Log conceals, and writes nothing.
type Log struct {
	to  hclog.Logger
	key []byte // keeps a caller from testing guesses of a text against the id of an error that has no call

	mu     sync.Mutex // guards all below
	logged map[string]bool
	since  time.Time
	counts map[toolOfPool]int // the texts that have come since then
}

type toolOfPool struct{ pool, tool string }

// NewLog returns a Log that writes at the level error.
func NewLog(to hclog.Logger) *Log {
	return &Log{to: to, key: []byte(rand.Text()), logged: map[string]bool{}}
}

// IDOf returns the id that callers get for a call's private error. It depends only on the call's id. So the node that has
// run the call knows it too, and it reveals nothing of the text.
func IDOf(call string) string {
	sum := sha256.Sum256([]byte(call))
	return hex.EncodeToString(sum[:idBytes])
}

// Mention returns the words by which an error's text gives an id. It returns nothing for an empty id.
func Mention(id string) string {
	if id == "" {
		return ""
	}
	return idMark + id
}

type logKey struct{}

// With returns a context that carries l.
func With(ctx context.Context, l *Log) context.Context { return context.WithValue(ctx, logKey{}, l) }

// Of returns the Log that [With] has put into a context, or nil.
func Of(ctx context.Context) *Log {
	l, _ := ctx.Value(logKey{}).(*Log)
	return l
}

// Error returns a copy of an error without tracebacks, stacks, a worker's output and private texts. An error that
// it has returned before stays as it is.
func (l *Log) Error(err error) *errdefs.Error {
	whole := errdefs.Of(err)
	e := *whole
	e.Diagnosis, e.Exit = nil, nil
	if !whole.IsPrivate() {
		e.Exception = withoutCode(e.Exception)
		return &e
	}
	traceback := ""
	if x := e.Exception; x != nil {
		traceback = x.Traceback
		e.Exception = &errdefs.Exception{Type: x.Type, Bases: x.Bases}
	}
	e.Message = whole.PublicText() + ": " + Mention(l.write(e.Where, strings.TrimSuffix(e.Message+"; "+e.Hint, "; "), traceback))
	e.Public, e.Hint, e.Faults = e.Message, hintFor(whole), nil
	return &e
}

// hintFor replaces the hint of a private error. Only the hint of an invalid result is known to quote nothing.
func hintFor(e *errdefs.Error) string {
	hint := logHint
	switch {
	case e.Reason == errdefs.InvalidResult:
		hint = strings.TrimPrefix(e.Hint+"; "+logHint, "; ")
	case e.Reason != errdefs.StartFailed && e.IsUnexpected():
		hint = exceptionHint
	}
	if e.Origin == errdefs.OriginHook {
		hint += "; the tool hasn't run"
	}
	return hint
}

// Failure returns the error in a stored job's state without its private text.
func (l *Log) Failure(job jobwire.Job) *jobwire.Failure {
	f := job.Error
	if f == nil || f.PublicText() == f.Message {
		return f
	}
	where := errdefs.Where{Pool: job.Pool, Session: job.Session, Tool: job.Tool, Call: cmp.Or(job.RunOf, job.ID)} // A run has the id of its schedule while it runs.
	return &jobwire.Failure{Reason: f.Reason, Message: f.PublicText() + ": " + Mention(l.write(where, f.Message, ""))}
}

// withoutCode copies an exception whose text is public. The original error may have other readers.
func withoutCode(x *errdefs.Exception) *errdefs.Exception {
	if x == nil {
		return nil
	}
	public := *x
	public.Traceback, public.Causes = "", nil
	return &public
}

// write returns the id of a call's text. It logs the text at most once, however often a caller polls for it, and at a bounded rate.
func (l *Log) write(where errdefs.Where, text, traceback string) (id string) {
	if l == nil {
		l = NewLog(hclog.NewNullLogger())
	}
	sum := hmac.New(sha256.New, l.key)
	_, _ = fmt.Fprint(sum, where.Call, "\x00", text) // A hash's writes never fail.
	digest := hex.EncodeToString(sum.Sum(nil)[:idBytes])
	id = digest
	if where.Call != "" {
		id = IDOf(where.Call)
	}
	count := l.admit(digest, toolOfPool{where.Pool, where.Tool})
	if count == 0 {
		return id
	}
	fields := []any{"id", id, "pool", where.Pool, "tool", where.Tool, "call", where.Call, "error", names.Line(text, maxLogged)}
	if traceback != "" {
		fields = append(fields, "traceback", traceback)
	}
	if count == textsAMinute {
		fields = append(fields, "note", "further failures of this tool aren't logged for up to a minute; `snakepit calls` finds them")
	}
	l.to.Error("a call has failed, and its caller gets only this id", fields...)
	return id
}

// admit returns which of a tool's texts in this minute a text is, or zero if the text isn't to be logged.
func (l *Log) admit(digest string, tool toolOfPool) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.since) > time.Minute {
		l.since, l.counts = time.Now(), map[toolOfPool]int{}
	}
	if l.counts[tool] == 0 && len(l.counts) >= maxCountedTools {
		tool = toolOfPool{}
	}
	if l.logged[digest] || l.counts[tool] >= textsAMinute {
		return 0
	}
	if len(l.logged) >= maxRemembered {
		clear(l.logged)
	}
	l.logged[digest] = true
	l.counts[tool]++
	return l.counts[tool]
}
