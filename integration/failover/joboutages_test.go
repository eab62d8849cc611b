//go:build integration && linux

package failover_test

import (
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestDrainedNodeMayBeSwitchedOffUnderRunningJobs(t *testing.T) {
	slow.System(t)
	s := startClusterWithDatabase(t)
	load := s.newErrands()
	for i := range 24 { // That's two rounds for the cluster's share of slots.
		load.submit(load.add(errand{node: i, lasts: 4 * time.Second}))
	}
	s.eventually("running jobs", func() bool { return len(load.readBook()) >= 6 })
	victim := s.nodes[2]
	victim.tool("cluster", "drain", victim.name)
	s.powerOff(victim)
	for _, err := range load.finish().check() {
		t.Error(err)
	}
	s.endBy(unix.SIGTERM, s.nodes[:2]...)
}

func TestUpgradeLeavesAJobThatRunsOnAnotherNode(t *testing.T) {
	slow.System(t)
	s := startClusterWithDatabase(t)
	home := s.nodes[2]
	home.tool("call", "errand", "job=first", "--session", "ann")
	s.insist(home, "sessions", "move", "ann", home.name)
	s.nodes[0].tool("submit", "errand", "job=long", "seconds=20", "--session", "ann", "--id", "long")
	isRunning := func() bool { return strings.Contains(home.tool("jobs", "--state", "running"), "long") }
	s.eventually("the job's start", isRunning)
	s.nodes[0].tool("upgrade")
	s.nodes[1].tool("upgrade")
	if !isRunning() {
		t.Error("the upgrades have waited for the job, or have ended it")
	}
	if result := home.tool("result", "long"); !strings.HasPrefix(result, "long ") {
		t.Errorf("the job gives %q", result)
	}
	s.endBy(unix.SIGTERM, s.nodes...)
}

func TestSubmissionIsRefusedClearlyWhileTheDatabaseIsAway(t *testing.T) {
	slow.System(t)
	s := startClusterWithDatabase(t)
	first, sp := s.nodes[0], s.clients()[0]
	first.tool("submit", "errand", "job=before")
	s.postgres.do(s.postgres.primary.Crash)
	s.eventually("a warning", func() bool { return strings.Contains(first.tool("status"), "stored jobs wait") })

	_, err := snakepit.Submit(t.Context(), sp, "errand", map[string]any{"job": "refused"}, snakepit.Plan{}, snakepit.CallID("refused"))
	if errdefs.ReasonOf(err) != errdefs.HostUnreachable || errdefs.MayHaveRun(err) {
		t.Errorf("got %v, want a refusal that has stored nothing", err)
	}
	if _, err := first.try("submit", "errand", "job=refused"); err == nil || !strings.Contains(err.Error(), "database") {
		t.Errorf("the command gives %v, want an error that names the database", err)
	}
	first.tool("call", "errand", "job=call")

	s.postgres.do(s.postgres.primary.Up)
	s.insist(first, "submit", "errand", "job=after", "--id", "after")
	first.tool("result", "after")
	if _, err := snakepit.FindJob(t.Context(), sp, "refused"); errdefs.ReasonOf(err) != errdefs.CallNotFound {
		t.Errorf("the refused job gives %v, want call_not_found", err)
	}
	s.endBy(unix.SIGTERM, s.nodes...)
}
