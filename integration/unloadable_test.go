//go:build integration

package integration_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// settled is what the tool add of settler.py and indexer.py gives.
type settled struct {
	PID     int   `json:"pid"`
	Rows    []int `json:"rows"`
	HasLoss bool  `json:"has_loss"`
}

// loaded is what the tool maker of unloadable.py gives.
type loaded struct {
	Maker int `json:"maker"`
}

func correctAndReload(t *testing.T, c *client.Client, adapter, wrong, right string) {
	t.Helper()
	rewrite(t, adapter, wrong, right)
	if err := c.Reload(t.Context(), "", func(*snakepitv1.ReloadResponse) {}); err != nil {
		t.Fatal(err)
	}
}

func TestSessionWakesWithADatabaseThatSetupLocks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	wantFilesBeforeSetup(t, "settler.py")
}

func TestSessionWakesWithAFileThatSetupReads(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	wantFilesBeforeSetup(t, "indexer.py")
}

func wantFilesBeforeSetup(t *testing.T, name string) {
	t.Helper()
	p := newPlace(t)
	c := dial(t, p.serve(t, p.adapter(t, name), knobs("worker_per_session=true", "sleep_after=200ms")...))
	first := inOwnWorker[settled](t, c, "ann", "add", map[string]any{"x": 1})
	eventually(t, "the session stays awake", func() bool { return syscall.Kill(first.PID, 0) != nil })
	got := inOwnWorker[settled](t, c, "ann", "add", map[string]any{"x": 2})
	if !slices.Equal(got.Rows, []int{1, 2}) || got.HasLoss {
		t.Errorf("after its sleep: %+v", got)
	}
}

// unloadable is a host of unloadable.py, whose session ann sleeps.
type unloadable struct {
	t       *testing.T
	client  *client.Client
	adapter string
	maker   int
}

func newUnloadable(t *testing.T) *unloadable {
	t.Helper()
	p := newPlace(t)
	u := &unloadable{t: t, adapter: p.adapter(t, "unloadable.py")}
	u.client = dial(t, p.serve(t, u.adapter, knobs("worker_per_session=true", "sleep_after=3s")...))
	u.maker = inOwnWorker[loaded](t, u.client, "ann", "maker", nil).Maker
	eventually(t, "the session stays awake", func() bool { return syscall.Kill(u.maker, 0) != nil })
	return u
}

func (u *unloadable) call(ctx context.Context) (loaded, error) {
	return snakepit.Call[loaded](ctx, u.client, "maker", nil, snakepit.Session("ann"))
}

func (u *unloadable) decide(verdict string) {
	u.t.Helper()
	if err := os.WriteFile(filepath.Join(filepath.Dir(u.adapter), "verdict"), []byte(verdict), 0o600); err != nil {
		u.t.Fatal(err)
	}
}

// reloadDuringALoad leaves the call that has begun that load, and corrects the adapter.
func (u *unloadable) reloadDuringALoad() {
	u.t.Helper()
	loading := filepath.Join(filepath.Dir(u.adapter), "loading")
	_ = os.Remove(loading) // There may have been no load yet.
	u.decide("")
	ctx, leave := context.WithCancel(u.t.Context())
	defer leave()
	go func() { _, _ = u.call(ctx) }() // It's cancelled.
	eventually(u.t, "no load begins", func() bool { return os.Remove(loading) == nil })
	leave()
	correctAndReload(u.t, u.client, u.adapter, "IS_BROKEN = True", "IS_BROKEN = False")
}

func TestReloadHelpsASessionWhoseLoadFailsAfterIt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUnloadable(t)
	u.reloadDuringALoad()
	if _, err := u.call(t.Context()); err == nil || !strings.Contains(errdefs.Of(err).Hint, "still be loading") {
		t.Errorf("a call behind the load gives %v", err)
	}
	u.decide("fail")
	eventually(t, "the session isn't back", func() bool {
		got, _ := u.call(t.Context()) // The old worker may still answer.
		return got.Maker == u.maker
	})
}

func TestReloadSparesAWorkerWhoseSecondLoadSucceedsAfterIt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUnloadable(t)
	u.decide("fail")
	if _, err := u.call(t.Context()); err == nil || !strings.Contains(err.Error(), "unloadable") {
		t.Fatalf("got %v", err)
	}
	status, err := u.client.SessionDetails(t.Context(), "ann")
	if err != nil {
		t.Fatal(err)
	}
	u.reloadDuringALoad()
	u.decide("load")
	inOwnWorker[loaded](t, u.client, "ann", "maker", nil)
	after, err := u.client.SessionDetails(t.Context(), "ann")
	if home := status.GetStatus().GetWorker(); err != nil || home == "" || after.GetStatus().GetWorker() != home {
		t.Errorf("the session was %v, and is %v, %v", status, after, err)
	}
}
