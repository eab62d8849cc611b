//go:build integration && linux

package releases_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/integration/internal/release"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// TestClusterIsUpgradedNodeByNodeAndKeepsItsWorkersAndSessions sets no knob about sessions or results.
func TestClusterIsUpgradedNodeByNodeAndKeepsItsWorkersAndSessions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	old, today := versions(t, release.Newest())
	old, today = inNewFolder(t, old, today)
	copyFile(t, os.DirFS("testdata"), "counter.py", old.dir)
	names := []string{"n1", "n2", "n3"}
	installed := startInstalledCluster(t, old, names)
	workers := workersOf(t, old, names)

	load := startCounting(t, today, names)
	for _, name := range names {
		load.awaitRounds(t, 5)
		installed[name].install(t, today)
		today.must(t, name, "upgrade")
		awaitMembers(t, today, name, 3)
	}
	load.awaitRounds(t, 5)
	if diff := cmp.Diff(workers, workersOf(t, today, names)); diff != "" {
		t.Errorf("the upgrade has replaced workers (-before +after):\n%s", diff)
	}
	wantResultsChecked(t, today, "before the reload")
	for _, name := range names {
		today.must(t, name, "reload")
	}
	load.awaitRounds(t, 5)
	counts := load.stop()

	wantResultsChecked(t, today, "after the reload")
	for session, count := range counts {
		if _, err := today.try(t, "n1", "call", "crash", "--session", session); err == nil {
			t.Fatal("the tool crash has returned")
		}
		if got := today.must(t, "n1", "call", "count", "--session", session); got != strconv.Itoa(count+1) {
			t.Errorf("after %d calls and the death of its worker, session %s counts %s", count, session, got)
		}
	}
	for _, name := range names {
		today.must(t, name, "stop")
	}
}

func wantResultsChecked(t *testing.T, v version, when string) {
	t.Helper()
	if _, err := v.try(t, "n1", "call", "price"); err == nil || !strings.Contains(err.Error(), "invalid_result") {
		t.Errorf("%s, a result that doesn't fit its hint gives %v", when, err)
	}
}

// startInstalledCluster starts nodes that each have a program and an SDK of their own.
func startInstalledCluster(t *testing.T, v version, names []string) map[string]version {
	t.Helper()
	v.must(t, names[0], "cluster", "init-tls", "--dir", tlsDir(v, names[0]))
	installed := map[string]version{}
	var first *host
	for _, name := range names {
		own := v
		own.program, own.sdk = filepath.Join(v.dir, name+"-snakepit"), filepath.Join(v.dir, name+"-sdk")
		own.install(t, v)
		installed[name] = own
		flags := nodeFlags(t, v, name)
		if first != nil {
			flags = joinFlags(t, v, name, first, v.must(t, names[0], "cluster", "token"))
		}
		h := own.serve(t, name, append(flags, "--adapter", "counter.py", "--workers", "2", "--set", "orphan_grace=10s")...)
		t.Cleanup(func() { // A successor isn't the test's child.
			_ = v.command(context.WithoutCancel(t.Context()), "stop", "--force", "--data-dir", filepath.Join(v.dir, name)).Run()
		})
		if first == nil {
			first = h
		}
	}
	awaitMembers(t, v, names[0], len(names))
	return installed
}

// install replaces the program and the SDK of v with those of another version.
func (v version) install(t *testing.T, from version) {
	t.Helper()
	mustRun(t, v.dir, "cp", from.program, v.program+".new")
	if err := errors.Join(os.Rename(v.program+".new", v.program), os.RemoveAll(v.sdk), os.CopyFS(v.sdk, os.DirFS(from.sdk))); err != nil {
		t.Fatal(err)
	}
}

func workersOf(t *testing.T, v version, names []string) (pids []int) {
	t.Helper()
	for _, name := range names {
		for _, w := range ask[[]struct{ PID int }](t, v, name, "workers") {
			pids = append(pids, w.PID)
		}
	}
	slices.Sort(pids)
	return pids
}

// counting calls a session through each node in rounds, and checks each count.
type counting struct {
	rounds    atomic.Int64
	isStopped atomic.Bool
	running   sync.WaitGroup
	counts    map[string]int
}

func startCounting(t *testing.T, v version, names []string) *counting {
	t.Helper()
	c := &counting{counts: map[string]int{}}
	c.running.Go(func() {
		for round := 0; !c.isStopped.Load() && !t.Failed(); round++ {
			for i := range 2 * len(names) {
				session := "s" + strconv.Itoa(i)
				c.counts[session]++
				if got, err := v.try(t, names[(i+round)%len(names)], "call", "count", "--session", session); got != strconv.Itoa(c.counts[session]) {
					t.Errorf("call %d of session %s gives %q, %v", c.counts[session], session, got, err)
				}
			}
			c.rounds.Add(1)
		}
	})
	t.Cleanup(func() { c.stop() })
	return c
}

func (c *counting) awaitRounds(t *testing.T, more int64) {
	t.Helper()
	want := c.rounds.Load() + more
	eventually(t, "further calls", func() bool { return c.rounds.Load() >= want || t.Failed() })
}

// stop returns how many calls each session has had.
func (c *counting) stop() map[string]int {
	c.isStopped.Store(true)
	c.running.Wait()
	return c.counts
}
