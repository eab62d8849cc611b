package cli

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/cmd/internal/backend/backendtest"
)

func TestSessionThatIsNotThereIsNotShownButTheNearestIsNamed(t *testing.T) {
	t.Parallel()
	h := twoSessions()
	o := runOn(t, h, "sessions", "show", "bobb")
	if o.code != exitFailed || !strings.Contains(o.stderr, "session_not_found") || !strings.Contains(o.stderr, "did you mean bob?") {
		t.Errorf("%+v", o)
	}
}

func TestLongValueOfAStateIsCutInTextAndWholeInJSON(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("é", 4000)
	s := backendtest.SessionDetails()[0]
	s.State = []backend.SessionValue{{Key: "long", Bytes: 4, Value: long}}
	h := &fakeHost{details: []backend.SessionDetails{s}}
	if o := runOn(t, h, "sessions", "show", "a"); o.code != 0 || len([]rune(o.stdout)) > 1000 || !strings.Contains(o.stdout, "éé…") {
		t.Errorf("%+v", o)
	}
	if o := runOn(t, h, "sessions", "show", "a", "-o", "json"); o.code != 0 || !strings.Contains(o.stdout, long) {
		t.Errorf("%+v", o)
	}
}
