package host_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// setting is a call of one of the tools of stateful that sets a key.
func (r *rig) setting(tool string, id driver.SessionID, key string) driver.Request {
	return driver.Request{Tool: tool, Session: id, Payload: packed(r.T, map[string]any{"key": key, "value": []byte(id)})}
}

func (r *rig) mustCopy(from, to driver.SessionID) {
	r.Helper()
	if err := r.CopySession(r.Context(), from, to); err != nil {
		r.Fatal(err)
	}
}

func TestCopyHasTheStateOfItsSourceAndGoesItsOwnWay(t *testing.T) {
	inBubble(t, stateful, func(r *rig) {
		r.must(r.setting("set", "a", "before"))
		r.mustCopy("a", "b")
		r.must(r.setting("set", "a", "after"))
		r.must(r.setting("set", "b", "after"))
		r.wantStateOf("a", map[string]string{"before": "a", "after": "a"})
		r.wantStateOf("b", map[string]string{"before": "a", "after": "b"})
	})
}

func TestCopyHasTheCallsThatCameBeforeItAndNoLaterOne(t *testing.T) {
	inBubble(t, stateful, func(r *rig) {
		calls := []<-chan error{r.start(r.Context(), r.setting("late", "a", "running")), r.start(r.Context(), r.setting("late", "a", "waiting"))}
		copied := make(chan error, 1)
		go func() { copied <- r.CopySession(r.Context(), "a", "b") }()
		synctest.Wait()
		for _, ended := range append(calls, copied, r.start(r.Context(), r.setting("set", "a", "later"))) {
			if err := <-ended; err != nil {
				r.Fatal(err)
			}
		}
		r.wantStateOf("b", map[string]string{"running": "a", "waiting": "a"})
	})
}

func TestCopyExpiresWithoutACall(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.SessionTTL = time.Minute }, func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "a"})
		time.Sleep(40 * time.Second)
		r.mustCopy("a", "b")
		time.Sleep(40 * time.Second)
		r.wantReason(r.CopySession(r.Context(), "a", "c"), errdefs.SessionExpired)
		r.wantSessions(1)
		time.Sleep(time.Minute)
		r.wantSessions(0)
	})
}

func TestCopyTakesTheIDOfASessionThatHasJustEnded(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.SessionTTL = time.Minute }, func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "b"})
		time.Sleep(time.Minute + time.Millisecond) // It has expired, and no sweep has seen that.
		r.must(driver.Request{Tool: "echo", Session: "a"})
		r.mustCopy("a", "b")
		if err := r.CloseSession(r.Context(), "b"); err != nil {
			r.Fatal(err)
		}
		r.mustCopy("a", "b")
		r.mustCopy("b", "c")
		r.must(driver.Request{Tool: "echo", Session: "c", MustExist: true})
	})
}

func TestRefusedCopyNamesTheCauseAndOpensNothing(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.MaxSessions = 2 }, func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "a"})
		running := r.start(r.Context(), driver.Request{Tool: "busy", Session: "b"})
		for _, c := range []struct {
			from, to driver.SessionID
			reason   errdefs.Reason
			text     string
		}{
			{"a", "b", errdefs.Exists, `"b" is open`},
			{"absent", "c", errdefs.SessionNotFound, `"absent"`},
			{"a", "a", errdefs.Conflict, "its own id"},
			{"a", "", errdefs.InvalidArguments, "the copy needs another id"},
			{"", "c", errdefs.InvalidArguments, "session id"},
			{"a", "c", errdefs.SessionQuota, "2"},
		} {
			if e := r.wantReason(r.CopySession(r.Context(), c.from, c.to), c.reason); !strings.Contains(e.Message, c.text) || e.MayHaveRun {
				r.Errorf("%s to %s: %+v", c.from, c.to, e)
			}
		}
		if err := <-running; err != nil {
			r.Error(err)
		}
		r.wantSessions(2)
	})
}

func TestHostToolCopiesOtherSessionsAndIsRefusedItsOwn(t *testing.T) {
	inBubble(t, nil, func(r *rig) {
		r.offer("fork", true, func(ctx context.Context, _ []byte) ([]byte, error) { return nil, r.CopySession(ctx, "a", "b") })
		r.fails(driver.Request{Tool: "ask", Payload: []byte("fork"), Session: "a"}, errdefs.CallCycle)
		r.must(driver.Request{Tool: "ask", Payload: []byte("fork"), Session: "other"})
		r.wantSessions(3)
	})
}
