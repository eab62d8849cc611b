//go:build integration

package integration_test

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// wantUnsaved checks that a session of carts.py refuses its calls.
func wantUnsaved(t *testing.T, c *client.Client, session string) {
	t.Helper()
	err := c.Call(t.Context(), "add", map[string]any{"item": "jam"}, nil, snakepit.Session(session))
	if errdefs.ReasonOf(err) != errdefs.Conflict || errdefs.MayHaveRun(err) || !strings.Contains(errdefs.Of(err).Hint, "accept-loss") {
		t.Errorf("a call of %s gives %v", session, err)
	}
}

func TestCopiesAndBackupsHaveWhatHooksKeepOrSayThatTheyLackIt(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	adapter, data, restored := p.adapter(t, "carts.py"), filepath.Join(p.dir, "data"), filepath.Join(p.dir, "restored")
	c := dial(t, p.serve(t, adapter, "--workers", "1", "--data-dir", data))
	cartAt(t, c, "ann").addsTo("tea")
	cartAt(t, c, "ann").copyTo("copy")
	cartAt(t, c, "ann").addsTo("milk", "tea")
	cartAt(t, c, "copy").addsTo("jam", "tea")
	cartAt(t, c, "bob").addsTo("glass")
	if err := c.CopySession(t.Context(), "bob", "broken"); err == nil || !strings.Contains(err.Error(), "glass breaks") {
		t.Errorf("the copy of a session whose hook fails gives %v", err)
	}

	file := filepath.Join(p.dir, "backup")
	if out := p.run(t, "cluster", "backup", file, "--data-dir", data); out.code == 0 || !strings.Contains(out.stderr, "1 of 3") ||
		!strings.Contains(out.stderr, "when on_session_save works") {
		t.Errorf("the backup ends with %d: %s", out.code, out.stderr)
	}
	cartAt(t, c, "ann").addsTo("late", "tea", "milk")
	cartAt(t, c, "bob").addsTo("late", "glass")

	p.must(t, "cluster", "restore", file+".partial", "--data-dir", restored)
	c = dial(t, p.serve(t, adapter, "--workers", "1", "--data-dir", restored))
	cartAt(t, c, "ann").addsTo("cake", "tea", "milk")
	cartAt(t, c, "copy").addsTo("cake", "tea", "jam")
	wantUnsaved(t, c, "bob")
}

func TestCopyIsRefusedWhileAWorkerWouldDropWhatHooksKeep(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	const asOldSDK = `from snakepit._tools import takenover
takenover.capabilities_of = lambda _: ("tracks_sessions",)
class Carts`
	adapter, data := p.adapter(t, "carts.py"), filepath.Join(p.dir, "data")
	rewrite(t, adapter, "class Carts", asOldSDK)
	c := dial(t, p.serve(t, adapter, "--workers", "1", "--data-dir", data))
	cartAt(t, c, "ann").addsTo("tea")
	if err := c.CopySession(t.Context(), "ann", "copy"); errdefs.ReasonOf(err) != errdefs.Conflict || !strings.Contains(err.Error(), "snakepit reload") {
		t.Errorf("the copy gives %v", err)
	}
	rewrite(t, adapter, asOldSDK, "class Carts")
	p.must(t, "reload", "--data-dir", data)
	cartAt(t, c, "ann").copyTo("copy")
	cartAt(t, c, "copy").addsTo("jam", "tea")
}

func TestBackupHasWhatHooksKeepOnEveryNode(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	nodes := p.clusterOf(t, p.adapter(t, "carts.py"))
	ann := diaristOn(t, nodes[0], "ann")
	ann.addsTo("tea")
	if _, err := ann.client.MoveSession(t.Context(), "ann", nodes[1].ID); err != nil {
		t.Fatal(err)
	}
	ann.addsTo("milk", "tea")
	file, data := filepath.Join(p.dir, "backup"), filepath.Join(p.dir, "n3")
	p.must(t, "cluster", "backup", file, "--data-dir", data)
	ann.addsTo("late", "tea", "milk")
	p.must(t, "sessions", "restore", file, "ann", "--replace", "--data-dir", data)
	ann.addsTo("cake", "tea", "milk")
}

func TestFailedSaveInAStopFailsTheSessionUntilItIsClosedOrItsLossIsAccepted(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	adapter, data := p.adapter(t, "carts.py"), filepath.Join(p.dir, "data")
	s := p.serve(t, adapter, "--workers", "1", "--data-dir", data)
	c := dial(t, s)
	cartAt(t, c, "ann").addsTo("tea")
	cartAt(t, c, "accepted").addsTo("glass")
	cartAt(t, c, "closed").addsTo("glass")
	s.stop(t, syscall.SIGTERM)

	c = dial(t, p.serve(t, adapter, "--workers", "1", "--data-dir", data))
	if status := p.must(t, "status", "--data-dir", data); !strings.Contains(status, "for 2 of the sessions") || !strings.Contains(status, "accept-loss") {
		t.Errorf("the status doesn't count two losses:\n%s", status)
	}
	cartAt(t, c, "ann").addsTo("milk", "tea")
	for _, id := range []string{"accepted", "accepted", "closed"} {
		wantUnsaved(t, c, id)
	}
	if list := p.must(t, "sessions", "--data-dir", data); strings.Count(list, "its hooks' data is lost") != 2 {
		t.Errorf("the list doesn't show two losses:\n%s", list)
	}
	for id, want := range map[string]string{"accepted": "had_loss=true", "ann": "had_loss=false"} {
		if out := p.must(t, "sessions", "accept-loss", id, "--data-dir", data); !strings.Contains(out, want) {
			t.Errorf("accept-loss says %q, want %s", out, want)
		}
	}
	p.must(t, "sessions", "close", "closed", "--data-dir", data)
	if status := p.must(t, "status", "--data-dir", data); strings.Contains(status, "accept-loss") {
		t.Errorf("the status still tells of a loss:\n%s", status)
	}
	cartAt(t, c, "accepted").addsTo("cake")
	cartAt(t, c, "closed").addsTo("cake")
}

func TestFailedTrialOrSaveRefusesAnUpgradeUnlessItIsForced(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	const lockInSetup = `        import fcntl, os
        if os.environ["Q"] != "free":
            self.lock = open(__file__)
            fcntl.flock(self.lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        self.carts: dict`
	rewrite(t, p.adapter(t, "carts.py"), "        self.carts: dict", lockInSetup)
	file, data := filepath.Join(p.dir, "host.yaml"), filepath.Join(p.dir, "data")
	configure := func(value string) { writePool(t, file, "", "adapter: carts.py, pool_size: 1, env: {Q: "+value+"}") }
	configure("old")
	c := dial(t, p.servePools(t, "--config", file, "--data-dir", data))
	cartAt(t, c, "ann").addsTo("tea")
	cartAt(t, c, "bob").addsTo("glass")
	for value, cause := range map[string]string{"locked": "BlockingIOError", "free": "glass breaks"} {
		configure(value)
		if out := p.run(t, "upgrade", "--data-dir", data); out.code == 0 || !strings.Contains(out.stderr, cause) || !strings.Contains(out.stderr, "--force") {
			t.Fatalf("the upgrade ends with %d, and should fail for %s: %s", out.code, cause, out.stderr)
		}
	}
	cartAt(t, c, "bob").addsTo("jam", "glass")

	configure("locked")
	defer p.stopHost(t, decode[map[string]int](t, p.must(t, "upgrade", "--force", "--data-dir", data, "-o", "json"))["pid"])
	cartAt(t, c, "ann").addsTo("milk", "tea")
	wantUnsaved(t, c, "bob")
}
