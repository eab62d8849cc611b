package toolfunc_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const secret = "postgres://app:hunter2@db"

// TestErrorOfAHostToolIsTheSameByEveryDoor has a tool of a pool call the function, and a Go
// caller too.
func TestErrorOfAHostToolIsTheSameByEveryDoor(t *testing.T) {
	w := newWorld(t)
	for _, tt := range []struct {
		name   string
		f      func(ctx context.Context) error
		reason errdefs.Reason
		shown  string // what callers read
		logged string // what the log has under the id that callers read; empty: there's no id
	}{
		{"plain", fails(fmt.Errorf("dial %s: refused", secret)), errdefs.Internal, "internal error", secret},
		{"public", fails(snakepit.Public(errors.New("no order 7"))), errdefs.PythonException, "no order 7", ""},
		{"own", fails(errdefs.New(errdefs.Conflict, "order 7 is paid")), errdefs.Conflict, "order 7 is paid", ""},
		{"around-own", fails(fmt.Errorf("%s: %w", secret, errdefs.New(errdefs.Conflict, "order 7 is paid"))), errdefs.Conflict, "order 7 is paid", ""},
		{"class", fails(fmt.Errorf("order 7: %w", errdefs.ErrConflict)), errdefs.Conflict, "order 7", ""},
		{"its-timeout", fails(fmt.Errorf("%s: %w", secret, context.DeadlineExceeded)), errdefs.Deadline, "internal error", secret},
		{"its-cancel", fails(fmt.Errorf("%s: %w", secret, context.Canceled)), errdefs.Cancelled, "internal error", secret},
		{"panic", func(context.Context) error { panic(secret) }, errdefs.Internal, "panicked", secret}, //nolint:forbidigo // what is tested
		{"goexit", func(context.Context) error { runtime.Goexit(); return nil }, errdefs.Internal, "ended its goroutine", "FailNow"},
	} {
		for _, d := range w.doors {
			name := d.name + "." + tt.name
			w.offered(d, name, func(ctx context.Context, _ []byte) ([]byte, error) { return nil, tt.f(ctx) })
			for by, req := range map[string]driver.Request{"a worker": {Tool: "ask", Pool: "ml", Payload: []byte(name)}, "a Go caller": {Tool: name}} {
				err := call(t.Context(), w.pool, req)
				if errdefs.ReasonOf(err) != tt.reason || !strings.Contains(err.Error(), tt.shown) || strings.Contains(err.Error(), secret) {
					t.Errorf("%s, for %s: %v; want %s with %q", name, by, err, tt.reason, tt.shown)
				}
				if tt.logged != "" {
					wantLogged(t, d.log, err, tt.logged)
				}
			}
		}
	}
}

func fails(err error) func(context.Context) error {
	return func(context.Context) error { return err }
}

// wantLogged looks for a text in the line of a log that has the id of an error.
func wantLogged(t *testing.T, log *text, err error, want string) {
	t.Helper()
	id := regexp.MustCompile("internal error ([0-9a-f]+)").FindStringSubmatch(err.Error())
	if id == nil {
		t.Errorf("no id in %v", err)
		return
	}
	for line := range strings.Lines(log.String()) {
		if strings.Contains(line, "id="+id[1]) && strings.Contains(line, want) {
			return
		}
	}
	t.Errorf("the log has no line with %s and %q:\n%s", id[1], want, log)
}
