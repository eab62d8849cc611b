//go:build unix

package plugin_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// closesSlowly takes longer to close than go-plugin gives a process to end.
const closesSlowly = `import os, time
from snakepit import Adapter, tool

class Tools(Adapter):
    @tool
    def a(self): ...

    def close(self):
        time.sleep(2.5)
        open(os.environ["CLOSED"], "w").close()
`

func TestWorkerHasTheTimeToCloseThatItsPoolGives(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, fork := range map[string]bool{"executed": false, "forked": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			closed := filepath.Join(t.TempDir(), "closed")
			s := spec(t, closesSlowly)
			s.Command.Env = append(s.Command.Env, "CLOSED="+closed)
			s.Settings.StopTimeout, s.Settings.Fork = time.Minute, fork
			mustClose(t, s, closed)
		})
	}
}

func mustClose(t *testing.T, s driver.Spec, closed string) {
	t.Helper()
	w, err := launcher(t).Launch(t.Context(), s, noTools{})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(closed); err != nil {
		t.Errorf("the worker was ended before its close had: %v", err)
	}
	assertGone(t, w.Description().Process)
}
