//go:build integration && linux

package failover_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/internal/release"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func programOf(tb testing.TB, r release.Release) string {
	tb.Helper()
	tree, err := r.Tree(tb.Context(), program.Root(tb))
	if err != nil {
		tb.Fatal(err)
	}
	path := filepath.Join(tb.TempDir(), "snakepit")
	build := exec.CommandContext(tb.Context(), "go", "build", "-o", path, "./cmd/host")
	build.Dir = tree
	if out, err := build.CombinedOutput(); err != nil {
		tb.Fatalf("%v: %s", err, out)
	}
	return path
}

// install puts a program where the node starts it from.
func (n *node) install(program string) {
	n.program = n.data + ".program"
	content, err := os.ReadFile(program)
	if err == nil {
		err = cmp.Or(os.WriteFile(n.program+".new", content, 0o700), os.Rename(n.program+".new", n.program))
	}
	if err != nil {
		n.site.t.Fatal(err)
	}
}

func TestClusterOfTheLastReleaseIsUpgradedNodeByNodeUnderLoad(t *testing.T) {
	slow.System(t)
	s, old := newSite(t), programOf(t, release.Newest())
	for _, n := range s.nodes {
		n.install(old)
	}
	s.start()
	load := startLoad(t, s.lan, order{Hosts: s.hosts(), TLS: s.clientTLS(), Sessions: 9, Prefix: "s", Pause: 20 * time.Millisecond, Timeout: patience})
	awaitCalls := func() {
		want := len(load.seen()) + 300
		s.eventually("calls", func() bool { return len(load.seen()) > want })
	}
	for i, n := range s.nodes {
		awaitCalls()
		n.install(binary)
		if i == 1 {
			s.restartAfter(unix.SIGTERM, func() {}, n)
		} else {
			n.tool("upgrade")
		}
	}
	awaitCalls()
	load.stop()
	for _, a := range load.seen() {
		if a.Error != "" || (a.Session != "" && a.Result.Before != a.N-1) {
			t.Errorf("%+v", a)
		}
	}
	call := []string{"call", "add", "n=1", "--session", "new", "--id", "once"}
	first := s.nodes[0].tool(call...)
	for _, n := range s.nodes {
		s.restartAfter(unix.SIGTERM, func() {}, n)
		if again := n.tool(call...); again != first {
			t.Errorf("the id gave %s, and after the stop of %s %s", first, n.name, again)
		}
	}
	s.endBy(unix.SIGTERM, s.nodes...)
}

// SNAKEPIT_TEST_JOBS is the number of jobs that wait during the upgrade. Three jobs run from before it until after it.
func TestJobsOfTheLastReleaseOutliveItsUpgradeNodeByNode(t *testing.T) {
	slow.System(t)
	s := newClusterWithDatabase(t)
	old := programOf(t, release.Newest())
	for _, n := range s.nodes {
		n.install(old)
	}
	s.start()
	size, _ := strconv.Atoi(os.Getenv("SNAKEPIT_TEST_JOBS"))
	b := startBacklog(s.newErrands(), cmp.Or(size, 500))
	s.postgres.query("CREATE PUBLICATION changes FOR ALL TABLES")
	stopFeeding := b.feed()
	upgrade := s.strikeOnce(jobFault{name: "an upgrade of all nodes", strike: func(jobRound) {
		for _, n := range s.nodes {
			b.awaitProgress()
			t.Logf("%s: %d jobs wait at the upgrade of %s", clock(time.Now()), b.waiting(), n.name)
			n.install(binary)
			n.tool("upgrade")
			s.awaitVoters()
		}
		t.Logf("%s: all nodes are upgraded", clock(time.Now()))
	}}, b.errands, rand.New(rand.NewPCG(jobSeed(), 0)))
	stopFeeding()
	b.awaitProgress()
	if format := s.postgres.query("SELECT format FROM snakepit_jobs.store"); format != "2" && format != "3" { // 3 once a worker of this SDK has run a job
		t.Errorf("the store has format %s", format)
	}
	t.Log(b.reportPauses(upgrade.began, time.Now()))
	b.release()
	s.judgeJobs(t, b.errands, []blow{upgrade})
}

func TestJobsOfTheLastReleaseOnSQLiteOutliveItsUpgrade(t *testing.T) {
	slow.Test(t)
	s := jobSite{site: newLoneSite(t)}
	s.configure(t)
	n := s.nodes[0]
	n.install(programOf(t, release.Newest()))
	n.begin()
	n.await()
	load := s.newErrands()
	s.judgeJobs(t, load, s.strikeAll(t, load, []jobFault{{name: "an upgrade", strike: func(jobRound) {
		n.install(binary)
		n.tool("upgrade")
	}}}, 2))
}

// BenchmarkMillionIDs measures the most that a node has of memory and disk while ids come and expire, once both are level.
// Run it with -benchtime 1x.
func BenchmarkMillionIDs(b *testing.B) {
	s := chargeSite(b, "timing=slow", "result_ttl=10s")
	s.start()
	const step, levelFrom = 125_000, 375_000
	var mostMemory, mostDisk float64
	for from := int64(0); from < 1_000_000; from += step {
		s.callWithIDs(from, from+step)
		n := s.nodes[0]
		used, err := exec.Command("sh", "-c", `awk '/RssAnon/ {print $2}' /proc/$0/status; du -sk "$1"`, fmt.Sprint(n.id.PID), n.data).Output()
		if err != nil {
			b.Fatal(err)
		}
		var memory, disk float64
		if _, err := fmt.Sscan(string(used), &memory, &disk); err != nil {
			b.Fatal(err)
		}
		b.Logf("%d ids: %.0f KiB of memory, %.0f KiB of disk", from+step, memory, disk)
		if from+step >= levelFrom {
			mostMemory, mostDisk = max(mostMemory, memory), max(mostDisk, disk)
		}
	}
	b.ReportMetric(mostMemory/1024, "ids-memory-MiB")
	b.ReportMetric(mostDisk/1024, "ids-disk-MiB")
	s.end()
}

func (s *site) callWithIDs(from, to int64) {
	clients := s.clients()
	var next atomic.Int64
	next.Store(from)
	var calling sync.WaitGroup
	for caller := range 64 {
		calling.Go(func() {
			for n := next.Add(1); n <= to; n = next.Add(1) {
				var got int64
				err := clients[caller%len(clients)].Call(s.t.Context(), "echo", map[string]any{"n": n}, &got, snakepit.CallID(fmt.Sprint(n)))
				if err != nil || got != n {
					s.t.Errorf("call %d: %d, %v", n, got, err)
					return
				}
			}
		})
	}
	calling.Wait()
}
