package cli

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func twoSessions() *fakeHost {
	return &fakeHost{sessions: []backend.SessionStatus{{ID: "ann"}, {ID: "bob"}}}
}

func TestSessionsAreClosedOneAfterTheOther(t *testing.T) {
	t.Parallel()
	h := twoSessions()
	o := runOn(t, h, "sessions", "close", "bob", "ann")
	if o.code != 0 || o.stdout != "closed session=bob\nclosed session=ann\n" || !slices.Equal(h.asked, []string{"close bob", "close ann"}) {
		t.Errorf("%+v, asked %q", o, h.asked)
	}
	h = twoSessions()
	if o = runOn(t, h, "sessions", "close", "--force", "ann"); o.code != 0 || !slices.Equal(h.asked, []string{"terminate ann"}) {
		t.Errorf("%+v, asked %q", o, h.asked)
	}
}

func TestNoSessionIsClosedWhenOneNameIsWrong(t *testing.T) {
	t.Parallel()
	h := twoSessions()
	o := runOn(t, h, "sessions", "close", "ann", "bobb")
	if o.code == 0 || !strings.Contains(o.stderr, `no session "bobb"`) || !strings.Contains(o.stderr, "did you mean bob?") || len(h.asked) != 0 {
		t.Errorf("%+v, asked %q", o, h.asked)
	}
}

func TestBusySessionStaysAndTheCommandSaysHowToEndIt(t *testing.T) {
	t.Parallel()
	h := twoSessions()
	h.busy = map[string]error{"bob": errdefs.New(errdefs.QueueTimeout, "earlier calls of its session took longer than 5s")}
	o := runOn(t, h, "sessions", "close", "ann", "bob")
	if o.code == 0 || o.stdout != "closed session=ann\n" || !strings.Contains(o.stderr, "--force") {
		t.Errorf("%+v", o)
	}
}

func TestOnlySessionsThatAreKnownToBeIdleAreClosedAsIdle(t *testing.T) {
	t.Parallel()
	old := time.Now().Add(-48 * time.Hour)
	idleHost := func() *fakeHost {
		h := &fakeHost{busy: map[string]error{"called meanwhile": nil}}
		for id, use := range map[string]*backend.SessionUse{
			"idle": {UsedAt: old}, "used": {UsedAt: time.Now()}, "waiting": {UsedAt: old, Waiting: 1}, "unknown": nil,
			"paired": {UsedAt: old}, "paired@mcp:ml": {UsedAt: time.Now()}, "called meanwhile": {UsedAt: old},
		} {
			s := backend.SessionStatus{ID: id, Pool: "ml", OpenedAt: old}
			h.sessions, h.details = append(h.sessions, s), append(h.details, backend.SessionDetails{SessionStatus: s, Use: use})
		}
		h.sessions = append(h.sessions, backend.SessionStatus{ID: "ended", Pool: "ml"})
		return h
	}
	closes := func(h *fakeHost) []string {
		return slices.DeleteFunc(slices.Clone(h.asked), func(asked string) bool { return strings.HasPrefix(asked, "show ") })
	}
	h := idleHost()
	o := runOn(t, h, "sessions", "close", "--idle", "24h")
	if o.code != 0 || o.stdout != "closed session=idle\n" || !strings.Contains(o.stderr, "1 of the sessions") || !slices.Equal(closes(h), []string{"close idle"}) {
		t.Errorf("%+v, asked %q", o, closes(h))
	}
	h = idleHost()
	if o = runOn(t, h, "sessions", "close", "--idle", "24h", "--dry-run"); o.code != 0 || strings.Count(o.stdout, "idle session=") != 2 || len(closes(h)) != 0 {
		t.Errorf("%+v, asked %q", o, closes(h))
	}
	for _, wrong := range [][]string{{"--idle", "0s"}, {"--idle", "-1h"}, {"--idle", "30"}, {"--idle", "1h", "idle"}, {"--idle", "1h", "--force"}, {"idle", "--dry-run"}} {
		if o = runOn(t, h, append([]string{"sessions", "close"}, wrong...)...); o.code != 2 || len(closes(h)) != 0 {
			t.Errorf("%q: %+v, asked %q", wrong, o, closes(h))
		}
	}
}
