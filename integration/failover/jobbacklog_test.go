//go:build integration && linux

package failover_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit"
)

const (
	// Until its release, each job of a backlog takes backlogJobTime. So the free slots start about as many jobs as one node is fed.
	backlogJobTime = 250 * time.Millisecond
	feedPause      = 20 * time.Millisecond
)

// backlog keeps many due jobs waiting, while some start all the time. So a time without starts is a pause of the cluster.
type backlog struct {
	*errands

	gate string // the file whose existence lets all jobs end at once
}

// startBacklog returns when size jobs wait, and as many jobs as there are nodes run until the release.
func startBacklog(load *errands, size int) backlog {
	b := backlog{errands: load, gate: filepath.Join(load.site.dir, "gate")}
	for node := range b.clients {
		e := b.add(errand{node: node, lasts: time.Hour, until: b.gate})
		b.submit(e)
		b.awaitStarts(e, 1)
	}
	for missing := size; missing > 0 && !b.site.t.Failed(); missing = size - b.waiting() {
		var more []*errand
		for i := range missing + 100 { // Some start meanwhile.
			more = append(more, b.add(errand{node: i, lasts: backlogJobTime, until: b.gate}))
		}
		sideBySide(more, b.submit)
	}
	return b
}

// waiting counts the jobs that haven't started. It includes the few whose submissions are under way.
func (b backlog) waiting() int {
	started := len(b.starts())
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.all) - started
}

func (b backlog) starts() (times []time.Time) {
	for _, line := range b.readBook() {
		if line.Kind == "start" {
			times = append(times, time.Unix(0, line.Time))
		}
	}
	return times
}

// feed submits one job after the other on each node. The returned function ends that, once each node has accepted a further job.
func (b backlog) feed() (stop func()) {
	ctx, cancel := context.WithCancel(b.site.t.Context())
	var feeding sync.WaitGroup
	for node := range b.clients {
		feeding.Go(func() {
			for isLast := false; !isLast; pause(ctx, feedPause) {
				isLast = ctx.Err() != nil
				b.submit(b.add(errand{node: node, keepsToNode: true, lasts: backlogJobTime, until: b.gate})) //nolint:contextcheck // A submission that has begun goes on.
			}
		})
	}
	b.site.t.Cleanup(feeding.Wait)
	return func() {
		cancel()
		feeding.Wait()
	}
}

// awaitProgress waits for more starts than the cluster has slots.
func (b backlog) awaitProgress() {
	want := len(b.starts()) + 30
	b.site.eventually("further starts of jobs", func() bool { return len(b.starts()) >= want })
}

// reportPauses has the longest times without a start, and without an accepted submission. Feeding must have ended.
func (b backlog) reportPauses(from, to time.Time) string {
	var text strings.Builder
	fmt.Fprintf(&text, "the longest time in which\nno job started: %s\n", longestGap(b.starts(), from, to))
	fed := slices.DeleteFunc(slices.Clone(b.all), func(e *errand) bool { return !e.keepsToNode })
	var accepted []time.Time
	for _, e := range fed {
		accepted = append(accepted, e.accepted)
	}
	fmt.Fprintf(&text, "no node accepted a job: %s\n", longestGap(accepted, from, slices.MaxFunc(accepted, time.Time.Compare)))
	for i, n := range b.site.nodes {
		slowest := &errand{}
		for _, e := range fed {
			if e.node == i && e.accepted.Sub(e.sent) > slowest.accepted.Sub(slowest.sent) {
				slowest = e
			}
		}
		fmt.Fprintf(&text, "a submission to %s failed or waited: %s, with %d errors\n", n.name, period(slowest.sent, slowest.accepted), len(slowest.refusals))
	}
	return text.String()
}

func longestGap(times []time.Time, from, to time.Time) string {
	times = slices.DeleteFunc(slices.Clone(times), func(t time.Time) bool { return t.Before(from) || t.After(to) })
	times = append(times, from, to)
	slices.SortFunc(times, time.Time.Compare)
	longest := 0
	for i := range len(times) - 1 {
		if times[i+1].Sub(times[i]) > times[longest+1].Sub(times[longest]) {
			longest = i
		}
	}
	return period(times[longest], times[longest+1])
}

func period(from, to time.Time) string {
	return fmt.Sprintf("%s from %s", to.Sub(from).Round(time.Millisecond), clock(from))
}

// release lets all jobs end at once, and returns when none is queued. It fails if no job starts for as long as patience.
// A list of all jobs would slow the store down, so it watches the book's size.
func (b backlog) release() {
	t := b.site.t
	if err := os.WriteFile(b.gate, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for began := time.Now(); ; pause(t.Context(), 500*time.Millisecond) {
		size := b.bookSize()
		if !b.hasQueued() {
			t.Logf("the backlog has taken %s", time.Since(began).Round(time.Second))
			return
		}
		b.site.eventually("a further start of a job", func() bool { return b.bookSize() > size || !b.hasQueued() })
	}
}

func (b backlog) bookSize() int64 {
	info, err := os.Stat(b.site.book)
	if err != nil {
		b.site.t.Fatal(err)
	}
	return info.Size()
}

// hasQueued takes an error of the list for a job.
func (b backlog) hasQueued() bool {
	for range snakepit.Jobs(b.site.t.Context(), b.clients[0], snakepit.JobFilter{State: snakepit.JobQueued}) {
		return true
	}
	return false
}
