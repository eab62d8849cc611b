//go:build integration && linux

package deploys_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// shop writes a folder whose sessions keep instances of a class. more ends the adapter's class.
func (s *site) shop(folder, class, more string) string {
	s.write(folder+"/snakepit.yaml", "adapter: shop.py:Shop\n")
	s.write(folder+"/shop.py", fmt.Sprintf(`import os, time
from snakepit import Adapter, Context, tool

class %[1]s:
    pass

class Shop(Adapter):
    seen = []

    @tool
    def add(self, ctx: Context) -> str:
        ctx.session.state["id"] = ctx.session.id
        cart = ctx.session.memory.setdefault("cart", [])
        cart.append(%[1]s())
        return f"{len(cart)} of %[1]s, migrated {ctx.session.state.get('migrated', 0)}"
%[2]s
`, class, more))
	return folder
}

const migration = `
    def on_memory_migrate(self, session, checkpoint):
        assert session.state["id"] == session.id
        session.state["migrated"] = session.state.get("migrated", 0) + 1
        %s
        return checkpoint.load(renamed={"shop.Line": Item})
`

func (n *node) wantUnloadable(sessions int) {
	n.Helper()
	token := n.output("token", "create", "scraper-"+strings.ToLower(rand.Text()), "--role", "read")
	n.has(n.http(token, "GET /metrics"), "200…"+fmt.Sprintf("snakepit_memory_unloadable_sessions %d\n", sessions))
}

func TestDeployNamesTheMissingClassAndTheHostCountsStrandedSessions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n1", "--set=await_deploy=true", "--set=session_durability=async", "--set=checkpoint_interval=10m")
	n.want("deploy "+s.shop("one", "Line", ""), "exit 0…!warning")
	n.want("call add --session ann", "1 of Line")
	n.want("call add --session bob", "1 of Line")
	n.want("deploy "+s.shop("two", "Item", ""), "exit 1…Line…2 of 2 checkpoints…version 1 stays…!switching")
	n.want("call add --session ann", "2 of Line")
	n.wantUnloadable(0)

	n.want("deploy --protect-sessions=false two", "exit 0…warning…Line…deployed version=3")
	n.want("status", "deploy --rollback 1`")
	for _, id := range []string{"ann", "ann", "bob"} {
		n.want("call add --session "+id, "exit 1…Line")
	}
	log, err := os.ReadFile(filepath.Join(s.dir, "n1.log"))
	if got := strings.Count(string(log), "checkpoint can't be loaded"); err != nil || got != 2 {
		t.Errorf("the log tells of %d failed loads, want one for each session: %v", got, err)
	}
	n.stop()
	n.start()
	n.want("sessions", "asleep…the checkpoint can't be loaded")
	n.want("status", "2 sessions have a checkpoint that can't be loaded")
	n.wantUnloadable(2)
	n.want("sessions close bob", "exit 0")
	n.want("status", "1 session has a checkpoint")

	n.want("deploy --rollback --protect-sessions", "exit 0…!warning")
	n.wantSoon("status", "exit 0…!can't be loaded")
	n.wantUnloadable(0)
	n.want("call add --session ann", "3 of Line")
	n.want("sessions", "ann…!loaded…!lost")
	n.want("status", "exit 0…!can't be loaded")
}

func TestNewWorkersEndTheMarksOfOnlyTheCheckpointsThatLoad(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	code := func(known ...string) {
		s.shop("own", "Item", fmt.Sprintf(migration, fmt.Sprintf("assert session.id in %q.split()", strings.Join(known, " "))))
	}
	n := s.host("n1", "--adapter="+s.shop("own", "Line", "")+"/shop.py:Shop")
	n.wantCarts(1, "ann", "bob", "cy")
	code()
	n.want("reload", "exit 0")
	for _, id := range []string{"ann", "bob", "cy"} {
		n.want("call add --session "+id, "exit 1")
	}
	n.wantUnloadable(3)
	code("ann")
	n.want("reload", "exit 0")
	n.wantSoon("status", "2 sessions have a checkpoint that can't be loaded")
	n.stop()
	code("bob")
	n.start()
	n.wantSoon("status", "1 session has a checkpoint that can't be loaded")
	n.want("call add --session bob", "2 of Item, migrated 2") // The two calls have migrated, and no trial counts.
}

func TestDeployThatRenamesAPoolTellsOfItsSessions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n1", "--set=await_deploy=true")
	n.want("deploy "+s.shop("one", "Line", ""), "exit 0")
	n.want("call add --session ann", "1 of Line")
	s.write(s.shop("two", "Line", "")+"/snakepit.yaml", "pools: {shop: {adapter: 'shop.py:Shop'}}\n")
	n.want("deploy two", "exit 1…lacks pool default…1 with a memory…version 1 stays")
	n.want("deploy --remove", "exit 1…lacks pool default…--protect-sessions=false")
	n.want("call add --session ann", "2 of Line")
	n.want("deploy --protect-sessions=false two", "exit 0…warning…lacks pool default")
}

func TestTrialMigratesAndSavesNothing(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n1", "--set=await_deploy=true", "--set=session_durability=sync")
	n.want("deploy "+s.shop("one", "Line", ""), "exit 0")
	for i := range 7 {
		n.want(fmt.Sprint("call add --session s", i), "1 of Line")
	}
	crashing := s.shop("crashing", "Item", fmt.Sprintf(migration, `session.id == "s0" and os._exit(3)`))
	n.want("deploy "+crashing, `exit 1…1 of 7 checkpoints…"s0"`)
	n.want("call add --session s6", "2 of Line, migrated 0")

	closeHook := fmt.Sprintf("\n    def on_session_close(self, session, moved):\n        open(%q, 'w')\n", filepath.Join(s.dir, "closed"))
	n.want("deploy "+s.shop("two", "Item", fmt.Sprintf(migration, "")+closeHook), "exit 0…!warning")
	if len(s.glob("closed")) > 0 {
		t.Error("the trial has run the close hook of an open session")
	}
	n.want("call add --session s6", "3 of Item, migrated 1")
	n.want("deploy --rollback --protect-sessions", "exit 1…Item…1 of 7 checkpoints")
	n.want("deploy --rollback", "exit 0…warning…Item")
}

func TestEachCheckpointIsTriedInAConfinedWorkerOfItsOwn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n1", "--set=await_deploy=true", "--set=worker_per_session=true", "--set=sandbox=true")
	n.want("deploy "+s.shop("one", "Line", ""), "exit 0")
	n.want("call add --session ann", "1 of Line")
	n.want("call add --session bob", "1 of Line")
	s.write("outside", "")
	reading := s.shop("reading", "Item", fmt.Sprintf(migration, fmt.Sprintf("open(%q)", filepath.Join(s.dir, "outside"))))
	n.want("deploy "+reading, "exit 1…outside…2 of 2 checkpoints")
	alone := s.shop("alone", "Item", fmt.Sprintf(migration, "self.seen.append(session.id); assert len(self.seen) == 1"))
	n.want("deploy "+alone, "exit 0…!warning")
	n.want("call add --session ann", "2 of Item, migrated 1")
}

func TestClusterTriesCheckpointsAndTellsOfStrandedSessionsOnEachNode(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	nodes := s.threeNodes("--set=session_durability=sync")
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.want("deploy "+s.shop("one", "Line", ""), "exit 0")
	n2.want("call add --session ann", "1 of Line")
	n3.want("deploy "+s.shop("two", "Item", ""), "exit 1…Line…version 1 stays…!switching")
	n3.want("deploy --protect-sessions=false two", "exit 0…warning…Line…nodes=3/3…!weren't tried")
	n1.want("cluster status -o json", `"degraded"…memory_stranded`)
	n1.want("call add --session ann", "exit 1…Line")
	n1.want("sessions move ann n3", "exit 0")
	for _, n := range nodes {
		n.wantSoon("cluster status -o json", `"degraded"…memory_unloadable…n3: 1 session has`)
		n.wantSoon("sessions", "asleep…the checkpoint can't be loaded")
	}
	n1.want("deploy --rollback --protect-sessions", "exit 0…!warning")
	n1.want("cluster status -o json", "exit 0…!memory_stranded")
	n2.wantSoon("cluster status -o json", "exit 0…!memory_unloadable")
	n1.want("call add --session ann", "2 of Line")
}

func TestDamagedCheckpointIsCountedAndHoldsUpNoDeploy(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n1", "--set=await_deploy=true")
	// The session's record would hold a small checkpoint, which then has no chunk.
	const pad = "\n    @tool\n    def pad(self, ctx: Context) -> None:\n        ctx.session.memory['pad'] = os.urandom(100_000)\n"
	n.want("deploy "+s.shop("one", "Line", pad), "exit 0")
	n.want("call add --session ann", "1 of Line")
	n.want("call pad --session ann", "exit 0")
	n.stop()
	for _, chunk := range s.glob("n1/memory/chunks/*") {
		s.check(os.WriteFile(chunk, []byte("damaged"), 0o600))
	}
	n.start()
	n.want("deploy "+s.shop("two", "Line", "# changed"), "exit 0…weren't tried")
	n.want("call add --session ann", "!exit 0…can't be read")
	n.wantUnloadable(1)
}
