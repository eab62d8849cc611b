package stacks_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/stacks"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func own(function string) errdefs.Frame {
	return errdefs.Frame{File: "/srv/a.py", Line: 1, Function: function}
}

// running is a thread in which the SDK has started these frames.
func running(thread string, frames ...errdefs.Frame) driver.Stack {
	start := []errdefs.Frame{{File: "/usr/lib/python3/threading.py", Function: "run"}, {File: "/sdk/snakepit/_run.py", Function: "run_tool"}}
	return driver.Stack{Thread: thread, Frames: append(start, frames...)}
}

func TestStacksAreFoundAmongOtherLinesWithTheMostRecentFrameLast(t *testing.T) {
	t.Parallel()
	const log = `  File "/srv/cut.py", line 3 in rest
Fatal Python error: Aborted

Current thread 0x01 (most recent call first):
  File "/srv/caf\xe9.py", line 7 in \u8f93
a line of the tool
  File "/srv/a.py", line ??? in outer`
	want := []driver.Stack{
		{Frames: []errdefs.Frame{{File: "/srv/cut.py", Line: 3, Function: "rest"}}},
		{Thread: "Current thread 0x01", Frames: []errdefs.Frame{{File: "/srv/a.py", Function: "outer"}, {File: "/srv/café.py", Line: 7, Function: "输"}}},
	}
	if diff := cmp.Diff(want, stacks.Parse(strings.Split(log, "\n"))); diff != "" {
		t.Error(diff)
	}
}

func TestCallGetsTheFramesOfItsOwnToolAndNeverThoseOfANeighbour(t *testing.T) {
	t.Parallel()
	first, crashed := running("Thread 1", own("add"), own("first")), running("Current thread 2", own("add"), own("crashed"))
	for what, c := range map[string]struct {
		all   []driver.Stack
		tool  string
		alone bool
		want  []errdefs.Frame
	}{
		"by its name":                {[]driver.Stack{first, running("Thread 3", own("other"))}, "add", false, first.Frames[2:]},
		"of several the crashed one": {[]driver.Stack{crashed, first}, "add", false, crashed.Frames[2:]},
		"beside other calls":         {[]driver.Stack{first, crashed}, "renamed", false, nil},
		"as the only call":           {[]driver.Stack{first}, "renamed", true, first.Frames[2:]},
	} {
		if diff := cmp.Diff(c.want, stacks.OfTool(c.all, c.tool, c.alone)); diff != "" {
			t.Errorf("%s: %s", what, diff)
		}
	}
}

func TestThreadIsIdleWithoutACallAToolOrCodeOfTheAdapter(t *testing.T) {
	t.Parallel()
	library := running("").Frames[:1]
	for i, s := range []driver.Stack{{Frames: library}, {Frames: library, Call: "c"}, running(""), {Frames: []errdefs.Frame{own("loop")}}} {
		if got := stacks.IsIdle(s); got != (i == 0) {
			t.Errorf("%+v is idle: %t", s, got)
		}
	}
}

func TestStacksCrossTheWireUnchangedUpToTheirLimit(t *testing.T) {
	t.Parallel()
	want := []driver.Stack{{Thread: "main", Call: "c", Frames: []errdefs.Frame{own("add")}, Time: time.Second}}
	if diff := cmp.Diff(want, stacks.FromWire(stacks.ToWire(want))); diff != "" {
		t.Error(diff)
	}
	if got := len(stacks.FromWire(stacks.ToWire(make([]driver.Stack, 2001)))); got != 2000 {
		t.Errorf("%d stacks are taken", got)
	}
}
