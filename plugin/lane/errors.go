package lane

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func broken(format string, args ...any) error {
	return errdefs.New(errdefs.Protocol, format, args...)
}

// endOfCall is what an open call gets when its lane ends.
func (l *Lane) endOfCall(cause error, mayHaveRun bool, at errdefs.Where) error {
	reason := errdefs.Cancelled
	if l.dialled {
		reason = errdefs.WorkerCrashed
	}
	e := errdefs.Wrap(reason, cause, "the lane to the %s ended", l.other()).At(at)
	e.MayHaveRun = mayHaveRun
	return e
}

func (l *Lane) other() string {
	if l.dialled {
		return "worker"
	}
	return "host"
}

// carrierError makes an error of the carrier readable.
func carrierError(err error) error {
	if errors.Is(err, io.EOF) {
		return errdefs.Wrap(errdefs.HostUnreachable, err, "the other side closed the lane")
	}
	var e *errdefs.Error
	if errors.As(err, &e) {
		return err
	}
	return errdefs.Wrap(errdefs.HostUnreachable, err, "the connection between host and worker failed")
}

// contextError is what a wait returns when its ctx is done.
func contextError(ctx context.Context, at errdefs.Where) error {
	reason := errdefs.Cancelled
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		reason = errdefs.Deadline
	}
	return errdefs.Wrap(reason, context.Cause(ctx), "waiting for the call").At(at)
}

func deadlineError(at errdefs.Where) *errdefs.Error {
	return errdefs.New(errdefs.Deadline, "the call's deadline passed before its answer came").At(at)
}

// cancelError is the error for a call that the other side has cancelled, by the frame's
// reason.
func cancelError(reason string) *errdefs.Error {
	reason = cut(reason, names.MaxName)
	if reason == "" {
		reason = string(errdefs.Cancelled)
	}
	return errdefs.FromProto(&snakepitv1.Error{Reason: reason, Class: "cancelled", Message: "the caller cancelled the call"})
}

// reasonOf is a cause's reason, as it goes into a cancel frame.
func reasonOf(cause error) string {
	if r := errdefs.ReasonOf(cause); r != "" {
		return cut(string(r), names.MaxName)
	}
	return string(errdefs.Cancelled)
}

func tooLarge(what string, n, most int) *errdefs.Error {
	if n > 0 {
		return errdefs.New(errdefs.PayloadTooLarge, "%s of %d bytes, but the limit is %d", what, n, most)
	}
	return errdefs.New(errdefs.PayloadTooLarge, "%s of more than %d bytes, which is the limit", what, most)
}

const (
	maxError = 48 << 10 // bytes of an encoded error; fit shortens a longer one
	maxText  = 4 << 10  // of each text in an error longer than maxError
	maxTexts = 4        // of each list in an error longer than maxError
)

// fit makes an error that any peer can take: UTF-8, and well within a frame.
func fit(e *snakepitv1.Error) *snakepitv1.Error {
	long := proto.Size(e) > maxError
	text := func(s *string) {
		if long {
			*s = cut(*s, maxText)
		} else {
			*s = strings.ToValidUTF8(*s, "?")
		}
	}
	if long {
		e.Diagnosis = nil
	}
	list := func(l []string) []string {
		if long && len(l) > maxTexts {
			l = l[:maxTexts]
		}
		l = slices.Clone(l)
		for i := range l {
			text(&l[i])
		}
		return l
	}
	each(text, &e.Reason, &e.Class, &e.Message, &e.Path, &e.Hint)
	if long && len(e.GetFaults()) > maxTexts {
		e.Faults, e.MoreFaults = e.GetFaults()[:maxTexts], true
	}
	for _, f := range e.GetFaults() {
		each(text, &f.Path, &f.Detail)
	}
	if r := e.GetResponse(); r != nil {
		each(text, &r.Detail, &r.Data)
	}
	if w := e.GetWhere(); w != nil {
		each(text, &w.Node, &w.Pool, &w.Worker, &w.Session, &w.Tool, &w.Call)
	}
	if x := e.GetException(); x != nil {
		each(text, &x.Type, &x.Message, &x.Traceback)
		if long {
			x.Causes, x.Members, x.Details = nil, nil, nil
		}
		x.Bases, x.Notes = list(x.GetBases()), list(x.GetNotes())
	}
	if x := e.GetExit(); x != nil {
		text(&x.Signal)
		x.Stderr = list(x.GetStderr())
	}
	return e
}

func each(f func(*string), texts ...*string) {
	for _, t := range texts {
		f(t)
	}
}
