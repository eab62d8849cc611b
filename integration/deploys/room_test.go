//go:build integration && linux

package deploys_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// hoarding adds to the shop what a move could lose: a key that can't be pickled, and a save beyond max_saved.
const hoarding = `
    @tool
    def lock(self, ctx: Context) -> None:
        import threading
        ctx.session.memory.setdefault("box", []).append(threading.Lock())

    def on_session_save(self, session):
        return bytes(2 << 20) if session.id == "large" else b"saved"

    def on_session_restore(self, session, saved):
        pass
`

// failWrites lets a node's store refuse all writes, also those of root, until mend is called.
func (n *node) failWrites() (mend func()) {
	n.Helper()
	temp := filepath.Join(n.dir, n.name, "memory", "tmp")
	n.check(os.RemoveAll(temp))
	n.check(os.WriteFile(temp, nil, 0o600))
	return func() { n.check(os.Remove(temp)) }
}

// wantCarts adds an item to each session, which must then have so many.
func (n *node) wantCarts(items int, sessions ...string) {
	n.Helper()
	for _, id := range sessions {
		n.want("call add --session "+id, fmt.Sprintf("exit 0…%d of Line", items))
	}
}

// awaitSaved waits until each of so many sessions has a checkpoint with all its calls.
func (n *node) awaitSaved(sessions int) {
	n.Helper()
	n.eventually("all calls are saved", func() bool {
		listed := n.output("sessions", "-o", "json")
		return strings.Count(listed, "checkpoint_at") == sessions && !strings.Contains(listed, "checkpoints_fail")
	})
}

func (n *node) owns(session string) bool {
	n.Helper()
	for line := range strings.Lines(n.output("sessions")) {
		if strings.HasPrefix(line, session+" ") {
			return strings.Contains(line, " "+n.name+" ")
		}
	}
	return false
}

func TestSessionsLeaveANodeWithoutRoomUnlessTheyWouldLoseSomething(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	nodes := s.threeNodes("--set=session_durability=async", "--set=checkpoint_interval=1ms", "--set=timing=wan")
	full := nodes[2]
	full.want("deploy "+s.shop("one", "Line", hoarding), "exit 0")
	all := []string{"plain", "locked", "large", "local"}
	full.wantCarts(1, "plain", "locked", "large", "local --availability local")
	full.want("call lock --session locked", "exit 0")
	full.awaitSaved(len(all))
	full.failWrites()
	full.wantCarts(2, all...)
	full.eventually("a session leaves", func() bool { return !full.owns("plain") })
	full.eventually("a save is too large", func() bool {
		log, err := os.ReadFile(filepath.Join(s.dir, full.name+".log"))
		return err == nil && strings.Contains(string(log), "a session stays on this node")
	})
	for _, id := range all[1:] {
		if !full.owns(id) {
			t.Errorf("session %s has moved", id)
		}
	}
	full.wantCarts(3, all...)
	full.want("reload", `exit 1…stays with its old code…session "large"`)
	full.wantCarts(4, all...)
	full.want("deploy "+s.shop("two", "Line", hoarding+"# changed"), `exit 0…stays with its old code…session "large"`)
	full.wantCarts(5, all...)
	if !full.owns("local") {
		t.Error("a local session has moved")
	}
}

func TestSessionLeavesANodeWithoutRoomOnlyWhenItsOwnWorkerEnds(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	full := s.threeNodes("--set=session_durability=async", "--set=checkpoint_interval=1ms", "--set=worker_per_session=true", "--set=timing=wan")[2]
	full.want("deploy "+s.shop("one", "Line", ""), "exit 0")
	full.wantCarts(1, "ann")
	full.awaitSaved(1)
	full.failWrites()
	full.wantCarts(2, "ann")
	full.wantCarts(3, "ann")
	if !full.owns("ann") {
		t.Error("the session has left its own worker")
	}
	full.want("deploy "+s.shop("two", "Line", "# changed"), "exit 0…!warning")
	full.eventually("the session leaves", func() bool { return !full.owns("ann") })
	full.wantCarts(4, "ann")
}

func TestWithoutRoomAProtectedDeployIsRefusedAndOthersNameTheSessions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, ownWorkers := range []bool{false, true} {
		t.Run(fmt.Sprint("own workers: ", ownWorkers), func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			n := s.host("n1", "--set=await_deploy=true", "--set=session_durability=async", "--set=checkpoint_interval=10m", fmt.Sprint("--set=worker_per_session=", ownWorkers))
			n.want("deploy "+s.shop("one", "Line", ""), "exit 0")
			n.wantCarts(1, "ann", "bob")
			n.want("deploy "+s.shop("two", "Line", "# two"), "exit 0…!warning")
			n.wantCarts(2, "ann", "bob")
			n.want("deploy one", "exit 0…!warning")
			n.wantCarts(3, "ann")
			mend := n.failWrites()
			n.want("deploy two", `exit 1…no node has room…"ann"…!"bob"`)
			n.wantCarts(4, "ann")
			mend()
			n.want("deploy two", "exit 0…!warning")
			n.wantCarts(5, "ann")
			n.failWrites()
			n.want("deploy --protect-sessions=false one", `exit 0…warning…lose their last calls…"ann"…!"bob"`)
		})
	}
}

func TestReloadWithoutRoomNamesTheSessionsThatLoseCalls(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n1", "--set=await_deploy=true", "--set=session_durability=async", "--set=checkpoint_interval=10m")
	n.want("deploy "+s.shop("one", "Line", ""), "exit 0")
	n.wantCarts(1, "ann", "bob")
	n.want("reload -o json", "exit 0…!warning")
	n.wantCarts(2, "ann")
	n.failWrites()
	n.want("reload", `exit 0…warning…lose their last calls…"ann"…!"bob"`)
	n.wantCarts(2, "bob")
	n.want("reload -o json", `exit 0…"warning"…bob`)
}

// These workers end after the command has returned, and no checkpoint of their sessions was refused before it.
func TestNewConfigurationWithoutRoomNamesTheSessionsOfWorkersThatEndLater(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, c := range map[string]struct {
		before, after string
		losers        int
	}{
		"a smaller pool": {"pool_size: 2", "pool_size: 1", 1},
		"own workers":    {"pool_size: 2, worker_per_session: true", "pool_size: 2, worker_per_session: true, env: {MODE: new}", 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			file := s.shop("one", "Line", "") + "/snakepit.yaml"
			configure := func(knobs string) { s.write(file, "pools: {default: {adapter: 'shop.py:Shop', "+knobs+"}}\n") }
			configure(c.before)
			n := s.host("n1", file, "--set=session_durability=async", "--set=checkpoint_interval=10m")
			n.stop()
			n.args = slices.DeleteFunc(n.args, func(arg string) bool { return arg == "--set=pool_size=1" }) // It overrides the file.
			n.start()
			n.eventually("two workers are ready", func() bool { return strings.Count(n.output("workers"), "ready") == 2 })
			n.wantCarts(1, "ann", "bob")
			n.failWrites()
			configure(c.after)
			said := n.run("reload", "--config")
			n.has(said, "exit 0…warning: sessions of pool default lose their last calls")
			losers := 0
			for _, id := range []string{"ann", "bob"} {
				if strings.Contains(said, strconv.Quote(id)) {
					losers++
				} else {
					n.wantCarts(2, id)
				}
			}
			if losers != c.losers {
				t.Errorf("%d sessions are named, want %d: %s", losers, c.losers, said)
			}
		})
	}
}
