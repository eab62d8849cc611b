//go:build integration && linux

package promises_test

import (
	"context"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type args = map[string]any

// try calls a tool, and waits no longer than patience.
func try[Out any](t *testing.T, sp snakepit.Caller, tool string, in args, options ...snakepit.CallOption) (Out, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	return snakepit.Call[Out](ctx, sp, tool, in, options...)
}

// call calls a tool that has to succeed.
func call[Out any](t *testing.T, sp snakepit.Caller, tool string, in args, options ...snakepit.CallOption) Out {
	t.Helper()
	out, err := try[Out](t, sp, tool, in, options...)
	if err != nil {
		t.Fatalf("%s: %v", tool, err)
	}
	return out
}

// begin runs a function in the background. The returned function waits for its results.
func begin[Out any](t *testing.T, work func() (Out, error)) func() (Out, error) {
	t.Helper()
	var (
		running sync.WaitGroup
		out     Out
		err     error
	)
	running.Go(func() { out, err = work() })
	t.Cleanup(running.Wait)
	return func() (Out, error) {
		running.Wait()
		return out, err
	}
}

func want[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func wantReason(t *testing.T, err error, reason errdefs.Reason) {
	t.Helper()
	if err == nil || errdefs.ReasonOf(err) != reason {
		t.Errorf("got %v, want an error with the reason %s", err, reason)
	}
}

// notes is the result of the tool note.
type notes struct {
	PID     int      `json:"pid"`
	Version string   `json:"version"`
	Words   []string `json:"words"`
}

// note adds words to the memory of a session.
func note(t *testing.T, sp snakepit.Caller, session string, words ...string) notes {
	t.Helper()
	return call[notes](t, sp, "note", args{"words": append([]string{}, words...)}, snakepit.Session(session))
}

func (n notes) want(t *testing.T, words ...string) {
	t.Helper()
	if !slices.Equal(n.Words, words) {
		t.Errorf("the session's memory has %q, want %q", n.Words, words)
	}
}

// gate is the path of a file that the tools hold and steps wait for. They count their runs and ends beside it.
type gate string

func newGate(t *testing.T) gate {
	t.Helper()
	return gate(filepath.Join(t.TempDir(), "gate"))
}

func (g gate) args() args { return args{"gate": string(g)} }

func (g gate) open(t *testing.T) {
	t.Helper()
	must(t, os.WriteFile(string(g), nil, 0o600))
}

func (g gate) runs() int { return len(lines(string(g) + ".runs")) }
func (g gate) ends() int { return len(lines(string(g) + ".ends")) }

// worker is the pid of the first run.
func (g gate) worker(t *testing.T) int {
	t.Helper()
	return decode[int](t, lines(string(g) + ".runs")[0])
}

func (g gate) awaitRun(t *testing.T) {
	t.Helper()
	eventually(t, "the tool runs", func() bool { return g.runs() > 0 })
}

// hold calls the tool hold, and returns once that runs. The returned function waits for the worker's pid.
func (g gate) hold(t *testing.T, sp snakepit.Caller, options ...snakepit.CallOption) func() (int, error) {
	t.Helper()
	result := begin(t, func() (int, error) { return try[int](t, sp, "hold", g.args(), options...) })
	g.awaitRun(t)
	return result
}

// steps calls the stream steps. Each call of the returned function checks the next chunk.
func (g gate) steps(t *testing.T, sp snakepit.Caller) func(chunk int) {
	t.Helper()
	next, stop := iter.Pull2(snakepit.Stream[int](t.Context(), sp, "steps", g.args(), snakepit.Timeout(patience)))
	t.Cleanup(stop)
	return func(chunk int) {
		t.Helper()
		got, err, _ := next()
		must(t, err)
		want(t, "the next chunk", got, chunk)
	}
}

// lines reads a file of one word a line.
func lines(path string) []string {
	content, _ := os.ReadFile(path) // A missing file has no lines.
	return strings.Fields(string(content))
}
