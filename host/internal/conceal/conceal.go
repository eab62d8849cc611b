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
	"regexp"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

const (
	// maxRemembered is how many ids are known as logged.
	maxRemembered = 4096
	maxLogged     = 16 << 10

	idMark = "internal error "
	// quotedStart begins the error of a failed start inside the message of another error, such as no_workers.
	quotedStart = string(errdefs.StartFailed) + ": "
	// quotedException begins a hook's exception inside the message of an error of the host.
	quotedException = string(errdefs.PythonException) + ": "

	logHint       = "the host's log has the text under this id"
	exceptionHint = logHint + "; to show its callers a text, a tool raises a class of snakepit.errors"
)

var (
	// leadingType finds an exception's type in an error's message, where a hook's name may stand before it.
	leadingType = regexp.MustCompile(`^(?:on_\w+: )?\*?[\w.]+(?:: |$)`)
	onlyID      = regexp.MustCompile("^" + idMark + `[0-9a-f]{12}$`)
)

// Log writes the concealed texts. It's safe for concurrent use. A nil Log conceals, and writes nothing.
type Log struct {
	to  hclog.Logger
	key []byte // keeps a caller from testing guesses of a text against its id

	mu     sync.Mutex // guards logged
	logged map[string]bool
}

// NewLog returns a Log that writes at the level error.
func NewLog(to hclog.Logger) *Log {
	return &Log{to: to, key: []byte(rand.Text()), logged: map[string]bool{}}
}

type logKey struct{}

// With returns a context that carries l.
func With(ctx context.Context, l *Log) context.Context { return context.WithValue(ctx, logKey{}, l) }

// Of returns the Log that [With] has put into a context, or nil.
func Of(ctx context.Context) *Log {
	l, _ := ctx.Value(logKey{}).(*Log)
	return l
}

// Error returns a copy of an error without tracebacks, stacks, a worker's output and concealed texts. An error that
// it has returned before stays as it is.
func (l *Log) Error(err error) *errdefs.Error {
	e := *errdefs.Of(err)
	e.Diagnosis, e.Exit = nil, nil
	kept, isConcealed := withoutQuote(e.Reason, e.Message, e.Path)
	hint := logHint
	if e.Reason == errdefs.InvalidResult {
		hint = strings.TrimPrefix(e.Hint+"; "+logHint, "; ")
	}
	if !isConcealed && calls.IsUnexpected(&e) {
		kept, isConcealed = names.Cut(e.Exception.Type)+": ", true
		hint = exceptionHint
	}
	if before, rest, quotes := strings.Cut(e.Message, quotedException); !isConcealed && quotes && !e.Ran && !onlyID.MatchString(rest) {
		kept, isConcealed = before+quotedException, true
	}
	if !isConcealed {
		e.Hint, _, _ = strings.Cut(e.Hint, ": "+quotedStart)
		e.Exception = withoutCode(e.Exception)
		return &e
	}
	traceback := ""
	if x := e.Exception; x != nil {
		traceback = x.Traceback
		e.Exception = &errdefs.Exception{Type: x.Type, Bases: x.Bases}
	}
	e.Message = kept + idMark + l.write(e.Where, strings.TrimSuffix(e.Message+"; "+e.Hint, "; "), traceback)
	e.Hint, e.Faults = hint, nil
	if e.Origin == errdefs.OriginHook {
		e.Hint += "; the tool hasn't run"
	}
	return &e
}

// Failure returns the error in a stored job's state without its concealed text.
func (l *Log) Failure(job jobwire.Job) *jobwire.Failure {
	f := job.Error
	if f == nil {
		return nil
	}
	kept, isConcealed := withoutQuote(errdefs.Reason(f.Reason), f.Message, "")
	if !isConcealed && f.Reason == string(errdefs.PythonException) && !f.IsPublic {
		kept, isConcealed = strings.TrimSuffix(cmp.Or(leadingType.FindString(f.Message), "an exception"), ": ")+": ", true
	}
	if !isConcealed {
		return f
	}
	where := errdefs.Where{Pool: job.Pool, Session: job.Session, Tool: job.Tool, Call: job.ID}
	return &jobwire.Failure{Reason: f.Reason, Message: kept + idMark + l.write(where, f.Message, "")}
}

// withoutQuote returns the beginning of a message whose rest may quote an exception. An invalid result quotes that of
// a validator, a serializer or pickle. A failed start quotes that of an import, or the output of a worker or a build.
func withoutQuote(reason errdefs.Reason, message, path string) (kept string, hasQuote bool) {
	before, _, hasQuote := strings.Cut(message, quotedStart)
	kept = before + quotedStart
	if reason == errdefs.StartFailed {
		kept, hasQuote = "a worker couldn't start: ", true
	}
	if reason == errdefs.InvalidResult {
		kept, hasQuote = "the tool's result doesn't fit its hint, or can't be encoded: ", true
		if path != "" {
			kept = path + ": " + kept
		}
		if strings.HasPrefix(message, checkpoint.LeftOutText) {
			kept = checkpoint.LeftOutText
		}
	}
	return kept, hasQuote && !onlyID.MatchString(strings.TrimPrefix(message, kept))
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

// write returns the id of a call's text. It logs the text once, however often a caller polls for it.
func (l *Log) write(where errdefs.Where, text, traceback string) (id string) {
	if l == nil {
		l = NewLog(hclog.NewNullLogger())
	}
	sum := hmac.New(sha256.New, l.key)
	_, _ = fmt.Fprint(sum, where.Call, "\x00", text) // A hash's writes never fail.
	id = hex.EncodeToString(sum.Sum(nil)[:6])
	if !l.isNew(id) {
		return id
	}
	fields := []any{"id", id, "pool", where.Pool, "tool", where.Tool, "call", where.Call, "error", names.Line(text, maxLogged)}
	if traceback != "" {
		fields = append(fields, "traceback", traceback)
	}
	l.to.Error("a call has failed, and its caller gets only this id", fields...)
	return id
}

func (l *Log) isNew(id string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.logged[id] {
		return false
	}
	if len(l.logged) >= maxRemembered {
		clear(l.logged)
	}
	l.logged[id] = true
	return true
}
