package conceal_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/conceal"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const secret = "hunter2"

var idOf = regexp.MustCompile(`internal error ([0-9a-f]{12})$`)

func newLog() (*conceal.Log, *strings.Builder) {
	var lines strings.Builder
	return conceal.NewLog(hclog.New(&hclog.LoggerOptions{Output: &lines, Level: hclog.Error})), &lines
}

func raised() *errdefs.Error {
	e := errdefs.New(errdefs.PythonException, "ValueError: %s", secret)
	related := []*errdefs.Exception{{Message: secret}}
	e.Hint, e.Ran = secret, true
	e.Exception = &errdefs.Exception{
		Type: "ValueError", Bases: []string{"Exception"}, Message: secret, Traceback: "the code", Notes: []string{secret},
		Details: map[string]string{"devices": secret}, Causes: related, Members: related,
	}
	return e
}

func TestOnlyTheLogHasAnUnexpectedText(t *testing.T) {
	t.Parallel()
	start := errdefs.New(errdefs.StartFailed, "the worker ended before it was ready: %s", secret)
	ofOlderNode := &errdefs.Error{Reason: errdefs.CircuitOpen, Message: "pool ml refuses calls: " + start.Error()}
	ran := func(e *errdefs.Error) *errdefs.Error {
		e.Ran = true
		return e
	}
	for begins, err := range map[string]*errdefs.Error{
		"ValueError: ": raised(),
		"the keys: ":   {Reason: errdefs.InvalidResult, Message: "the keys: " + secret, Public: "the keys"},
		"$.a: the tool's result doesn't fit its hint, or can't be encoded: ": {Reason: errdefs.InvalidResult, Path: "$.a", Message: secret},
		"the session stays: python_exception: ValueError: ":                  errdefs.Wrap(errdefs.Conflict, raised(), "the session stays"),
		"a worker couldn't start: ":                                          start,
		"cut short (ValueError): ":                                           errdefs.New(errdefs.WorkerCrashed, "cut short (%s)", errdefs.MessageOf(raised())),
		"it ran, and python_exception: ValueError: ":                         ran(errdefs.New(errdefs.Conflict, "it ran, and %v", raised())),
		"both: python_exception: ValueError: ":                               errdefs.Wrap(errdefs.Fenced, errors.Join(errdefs.New(errdefs.NotFound, "x"), fmt.Errorf("y: %w", raised())), "both"),
		"the pool has no worker for the call: ":                              ofOlderNode,
		"no live worker: start_failed: a worker couldn't start: ":            errdefs.FromProto(errdefs.ToProto(errdefs.Wrap(errdefs.NoWorkers, start, "no live worker"))),
	} {
		log, lines := newLog()
		got := log.Error(err)
		whole, _ := json.Marshal(got)
		id := idOf.FindStringSubmatch(got.Message)
		if id == nil || got.Message != begins+id[0] || got.Reason != err.Reason || strings.Contains(string(whole), secret) {
			t.Fatalf("got %s", whole)
		}
		if again, polled := log.Error(errdefs.FromProto(errdefs.ToProto(got))), log.Error(err); again.Error() != got.Error() || polled.Error() != got.Error() {
			t.Errorf("%v has become %v and %v", got, again, polled)
		}
		if strings.Count(lines.String(), id[1]) != 1 || !strings.Contains(lines.String(), secret) {
			t.Errorf("the log: %s", lines)
		}
	}
}

func TestFloodOfFailuresIsLoggedAtABoundedRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log, lines := newLog()
		fail := func(tool string, n int) {
			e := raised()
			e.Where = errdefs.Where{Tool: tool, Call: fmt.Sprint(tool, n)}
			if got := log.Error(e); !strings.HasSuffix(got.Message, conceal.IDOf(e.Where.Call)) {
				t.Fatalf("the caller gets %q", got.Message)
			}
		}
		wantLogged := func(want int) {
			t.Helper()
			if got := strings.Count(lines.String(), "a call has failed"); got != want {
				t.Errorf("%d failures are logged, want %d", got, want)
			}
			lines.Reset()
		}
		for n := range 1000 {
			fail("flooded", n)
		}
		fail("rare", 0)
		wantLogged(11)
		time.Sleep(2 * time.Minute)
		for n := range 1000 {
			fail(fmt.Sprint("tool-", n), 0)
		}
		wantLogged(42)
	})
}

func TestErrorsForCallersKeepTheirText(t *testing.T) {
	t.Parallel()
	withStatus := raised()
	withStatus.Response = &errdefs.Response{Status: 402}
	log, lines := newLog()
	for _, err := range []error{
		withStatus, errdefs.Wrap(errdefs.NoWorkers, errors.New(secret), "a path is gone"), errdefs.New(errdefs.NotFound, "no start_failed: %s", secret),
		errdefs.New(errdefs.NotFound, secret), snakepit.Public(errors.New(secret)),
	} {
		got := log.Error(err)
		if !strings.Contains(got.Message, secret) || (got.Exception != nil && got.Exception.Traceback != "") || lines.Len() > 0 {
			t.Errorf("got %#v, and the log %q", got, lines)
		}
	}
}

func TestStateOfAJobHasOnlyAPublicText(t *testing.T) {
	t.Parallel()
	log, lines := newLog()
	for want, f := range map[string]jobwire.Failure{
		"os.Error: internal error ":             {Reason: "python_exception", Message: "os.Error: " + secret, Public: "os.Error"},
		"the pool has no worker for the call: ": {Reason: "no_workers", Message: "start_failed: " + secret},
		"an exception: internal error ":         {Reason: "python_exception", Message: "no " + secret},
		"no order":                              {Reason: "python_exception", Message: "no order", Public: "no order"},
		"no item":                               {Reason: "not_found", Message: "no item"},
	} {
		got := log.Failure(jobwire.Job{Error: &f}).Message
		id := idOf.FindStringSubmatch(got)
		if !strings.HasPrefix(got, want) || strings.Contains(got, secret) || (id != nil && !strings.Contains(lines.String(), id[1])) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
