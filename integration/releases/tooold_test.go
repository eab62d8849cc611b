//go:build integration && unix

package releases_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/internal/release"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// beforeLast is version 1.1, whose rules are below replicated.OldestLiveRules.
func beforeLast() release.Release { return release.All()[4] }

func TestNodeDoesNotRunUnderALeaderThatIsTooOld(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	old, today := versions(t, beforeLast())
	old, today = inNewFolder(t, old, today)
	old.must(t, "n1", "cluster", "init-tls", "--dir", tlsDir(old, "n1"))
	leader := old.serve(t, "n1", nodeFlags(t, old, "n1")...)
	late := today.launch(t, "n2", joinFlags(t, today, "n2", leader, old.must(t, "n1", "cluster", "token"))...)
	defer time.AfterFunc(waitTime, late.kill).Stop()
	if err := late.wait(); err == nil || !strings.Contains(late.log.String(), "version 1.2 first") {
		t.Errorf("the node ends with %v, and names no step:\n%s", err, late.log.String())
	}
	leader.stop(t)
}

func TestHostThatIsTooOldIsNotUpgradedAndGoesOn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	old, today := versions(t, beforeLast())
	old, today = inNewFolder(t, old, today)
	own := old
	own.program, own.sdk = filepath.Join(old.dir, "own-snakepit"), filepath.Join(old.dir, "own-sdk")
	own.install(t, old)
	h := own.serve(t, "data")
	mustRun(t, old.dir, "cp", today.program, own.program+".new")
	if err := os.Rename(own.program+".new", own.program); err != nil {
		t.Fatal(err)
	}
	if _, err := today.try(t, "data", "upgrade"); err == nil {
		today.must(t, "data", "stop", "--force") // A successor isn't the test's child.
		t.Fatal("the upgrade isn't refused")
	}
	old.must(t, "data", "call", "sdk")
	h.stop(t)
	if !strings.Contains(h.log.String(), "version 1.2 first") {
		t.Errorf("the refusal names no step:\n%s", h.log.String())
	}
}

// All nodes of an older release stop, and two of the three start with this program. The registry then keeps its level.
func TestCallsWorkBeforeTheLastNodeOfAnOlderReleaseHasStartedAgain(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	old, today := versions(t, beforeLast())
	old, today = inNewFolder(t, old, today)
	copyFile(t, os.DirFS("testdata"), "counter.py", old.dir)
	names := []string{"n1", "n2", "n3"}
	old.must(t, "n1", "cluster", "init-tls", "--dir", tlsDir(old, "n1"))
	nodes := []*host{old.serve(t, "n1", nodeFlags(t, old, "n1")...)}
	for _, name := range names[1:] {
		nodes = append(nodes, old.serve(t, name, joinFlags(t, old, name, nodes[0], old.must(t, "n1", "cluster", "token"))...))
	}
	awaitMembers(t, old, "n1", len(names))
	level := func(v version) int { return ask[struct{ Level int }](t, v, "n1", "cluster", "status").Level }
	stored := level(old)
	killAll(nodes)

	started := restartAll(t, today, names[:2], nodes, []string{"--adapter", "counter.py"})
	for count := 1; count <= 3; count++ {
		if got := today.must(t, "n1", "call", "count", "--session", "ann"); got != strconv.Itoa(count) {
			t.Errorf("call %d counts %s", count, got)
		}
	}
	if got := level(today); got != stored {
		t.Errorf("without the last node, the level rises from %d to %d", stored, got)
	}
	started = append(started, restartAll(t, today, names[2:], nodes[2:], nil)...)
	eventually(t, "the level rises", func() bool { return level(today) > stored })
	killAll(started)
}
