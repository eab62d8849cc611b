package callids

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

func TestOnlyQuickCallsWithRoomForTheirResultsStayOnTheirNode(t *testing.T) {
	table := New(Config{ResultMemory: 1000}, Engine{}, new(sessions.Table))
	defer table.Close()
	echo := driver.Request{Tool: "echo"}
	expect := func(when string, r driver.Request, want bool) {
		t.Helper()
		if table.IsQuickHere(r) != want {
			t.Errorf("%s: the call stays: %v", when, !want)
		}
	}
	runQuickly := func() {
		for range 1000 {
			table.quick.note(echo, 3*time.Millisecond, time.Millisecond)
		}
	}
	table.quick.note(echo, 2*time.Second, time.Millisecond)
	expect("after one slow claim", echo, false)
	runQuickly()
	expect("after quick calls", echo, true)
	expect("another tool", driver.Request{Tool: "train"}, false)
	expect("a new session", driver.Request{Tool: "echo", Session: "s"}, false)
	table.quick.note(echo, 3*time.Millisecond, 600*time.Millisecond)
	expect("after a slow call", echo, false)
	runQuickly()
	table.kept.Add(replicated.ClaimKeyOf("a"), &keptresults.Result{Result: make([]byte, 300)}, time.Minute)
	expect("with little room", echo, false)
}
