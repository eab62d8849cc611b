package errdefs_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestTheErrorOfAContextSaysDuringWhat(t *testing.T) {
	t.Parallel()
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	late, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	own, end := context.WithCancelCause(t.Context())
	end(errdefs.New(errdefs.Draining, "the host is shutting down"))
	for _, c := range []struct {
		ctx  context.Context //nolint:containedctx // a case of the table
		want string
	}{
		{cancelled, "cancelled: the caller cancelled while it waited"},
		{late, "deadline: the caller's deadline passed while it waited"},
		{own, "draining: the host is shutting down while it waited"},
	} {
		err := errdefs.Ended(c.ctx, "while it waited")
		if err.Error() != c.want {
			t.Errorf("got %q, want %q", err, c.want)
		}
	}
	if err := errdefs.Ended(late, "x"); !errdefs.FromContext(err) || errdefs.FromContext(errors.New("x")) {
		t.Error("a deadline of ours isn't taken for one, or any error is")
	}
}

func TestLocatingAnErrorLeavesTheSharedOneAsItIs(t *testing.T) {
	t.Parallel()
	shared := errdefs.New(errdefs.WorkerCrashed, "the worker is gone")
	if e := errdefs.Locate(shared, errdefs.Where{Tool: "add"}); e.Where.Tool != "add" || shared.Where.Tool != "" {
		t.Errorf("got %+v, and the shared error has %+v", e.Where, shared.Where)
	}
}

func TestErrorOfAContextHasItsCause(t *testing.T) {
	t.Parallel()
	why := errors.New("shutdown " + strings.Repeat("ö", 1000))
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(why)
	for what, err := range map[string]error{
		"ended":    errdefs.Ended(ctx, "while it waited"),
		"foreign":  errdefs.WithCause(ctx, context.Canceled),
		"wrapped":  errdefs.WithCause(ctx, errdefs.Wrap(errdefs.Cancelled, io.EOF, "the stream ended")),
		"repeated": errdefs.WithCause(ctx, errdefs.Ended(ctx, "while it waited")),
	} {
		if !errors.Is(err, why) || !errors.Is(err, context.Canceled) || strings.Count(err.Error(), "shutdown") != 1 {
			t.Errorf("%s: %v", what, err)
		}
		if len(err.Error()) > 400 || !utf8.ValidString(err.Error()) {
			t.Errorf("%s: %d bytes", what, len(err.Error()))
		}
	}
	if err := errdefs.WithCause(ctx, errdefs.ErrInvalid); !errors.Is(err, errdefs.ErrInvalid) || errors.Is(err, why) {
		t.Errorf("an error of another kind: %v", err)
	}
	if err := errdefs.WithCause(ctx, nil); err != nil {
		t.Errorf("no error: %v", err)
	}
}

// overdue is a context whose deadline has passed, and whose timer hasn't fired yet.
type overdue struct{ context.Context } //nolint:containedctx // it is a context

func (overdue) Deadline() (time.Time, bool) { return time.Now().Add(-time.Millisecond), true }

func TestPassedDeadlineIsNoCancelEvenBeforeItsTimerFires(t *testing.T) {
	t.Parallel()
	if got := errdefs.Ended(overdue{t.Context()}, "while it waited"); got.Reason != errdefs.Deadline {
		t.Error(got)
	}
}
