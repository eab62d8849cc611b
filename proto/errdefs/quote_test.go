package errdefs_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestAnErrorDoesNotGrowWithTheNameThatItQuotes(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("ü", 5<<20)
	for name, err := range map[string]error{
		"quoted":  errdefs.New(errdefs.PoolNotFound, "no pool is named %q, only %d others", long, 3),
		"wrapped": errdefs.Wrap(errdefs.HostUnreachable, errors.New("refused"), "node %q", long),
		"where":   errdefs.New(errdefs.ToolNotFound, "no such tool").At(errdefs.Where{Tool: long, Session: long}),
	} {
		if n := len(err.Error()); n > 2000 {
			t.Errorf("%s: an error of %d bytes", name, n)
		}
	}
	if got := errdefs.New(errdefs.PoolNotFound, "%q", "a\tb").Message; got != `"a\tb"` {
		t.Errorf("a short name is quoted as %s", got)
	}
	text := strings.Repeat("line\n", 1000)
	if got := errdefs.New(errdefs.StartFailed, "%s", text).Message; got != text {
		t.Errorf("a text of %d bytes became one of %d", len(text), len(got))
	}
}
