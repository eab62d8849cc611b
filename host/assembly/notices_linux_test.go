package assembly_test

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"testing"
)

const unforkable = `import logging, sqlite3, snakepit
db = sqlite3.connect(__file__ + ".db")
logging.error("the adapter's own")
logging.warning("a warning")
@snakepit.tool(batch=2, wait="1m")
def slow(n: list[int]) -> list[int]: ...
`

func TestHostWithoutALogGivesOnlyItsErrorsToTheDefaultLogger(t *testing.T) {
	var logged bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
	cfg := offlineScript(t, t.TempDir())
	cfg.Set = append(cfg.Set, "start=fork")
	if err := os.WriteFile(cfg.Adapter, []byte(unforkable), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := start(t, cfg).Close(); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{"can't be forked": true, "slow": true, "adapter's own": true, "a warning": false, "INFO": false} {
		if strings.Contains(logged.String(), text) != want {
			t.Errorf("%q: want %t in\n%s", text, want, &logged)
		}
	}
}
