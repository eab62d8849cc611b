package errdefs

import (
	"context"
	"errors"
	"strings"
	"time"
)

// Ended returns the error for a context that has ended. If the context's cause is an *[Error], Ended
// returns a copy of it. Otherwise the reason is deadline or cancelled, and a cause that says more than
// the context's error is added. The text doing says what was going on, such as "while it waited for a
// worker", so that a reader knows which layer's wait was cut short.
func Ended(ctx context.Context, doing string) *Error {
	var own *Error
	if errors.As(context.Cause(ctx), &own) {
		e := *own
		e.Message += " " + doing
		return &e
	}
	e := New(Cancelled, "the caller cancelled %s", doing)
	if errors.Is(ctx.Err(), context.DeadlineExceeded) || isOverdue(ctx) {
		e = New(Deadline, "the caller's deadline passed %s", doing)
	}
	return e.causedBy(ctx)
}

// isOverdue reports whether a deadline has passed whose timer hasn't ended its context yet.
func isOverdue(ctx context.Context) bool {
	deadline, hasDeadline := ctx.Deadline()
	return ctx.Err() == nil && hasDeadline && !time.Now().Before(deadline)
}

const (
	// maxCause is how many bytes of a cause's text an error repeats.
	maxCause = 256
	// timerSkew bounds how much later a context's own timer may fire than another timer for the same
	// deadline.
	timerSkew = 20 * time.Millisecond
)

// WithCause adds to the error of a call why the caller has ended ctx: the cause of
// context.WithCancelCause or context.WithTimeoutCause, which errors.Is and errors.As then
// find. Errors that don't stand for the end of a context stay as they are.
func WithCause(ctx context.Context, err error) error {
	if !FromContext(err) {
		return err
	}
	if ReasonOf(err) == Deadline {
		awaitDeadline(ctx)
	}
	if !hasOwnCause(ctx) || errors.Is(err, context.Cause(ctx)) {
		return err
	}
	return Of(err).causedBy(ctx)
}

// awaitDeadline returns once ctx is done, if its deadline is now.
func awaitDeadline(ctx context.Context) {
	at, ok := ctx.Deadline()
	if !ok || ctx.Err() != nil || time.Until(at) > timerSkew {
		return
	}
	late := time.NewTimer(timerSkew)
	defer late.Stop()
	select {
	case <-ctx.Done():
	case <-late.C:
	}
}

// hasOwnCause reports whether ctx was ended with a cause that says more than its error.
func hasOwnCause(ctx context.Context) bool {
	cause := context.Cause(ctx)
	return cause != nil && !errors.Is(ctx.Err(), cause)
}

// causedBy returns e with the cause of ctx added, if that cause says more than the context's error.
func (e *Error) causedBy(ctx context.Context) *Error {
	if !hasOwnCause(ctx) {
		return e
	}
	cause := context.Cause(ctx)
	out := *e
	text := cause.Error()
	if len(text) > maxCause {
		text = text[:maxCause] + "…"
	}
	out.Message += ": " + strings.ToValidUTF8(text, "")
	if public, isPrivate := publicQuote(cause); isPrivate {
		out.Public = e.PublicText() + ": " + public
	}
	out.cause = cause
	if e.cause != nil {
		out.cause = errors.Join(e.cause, cause)
	}
	return &out
}

// FromContext reports whether err is a context's own error, or an *[Error] that stands for such an
// error.
func FromContext(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// Locate returns err as an *[Error] that says where it happened. The result is a copy, because several
// calls may share one error, such as their worker's death.
func Locate(err error, where Where) *Error {
	e := *Of(err)
	return e.At(where)
}
