//go:build integration && linux

package jobbench_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

const (
	fillers  = 512
	pageSize = 100
	rareTool = 997 // one job in so many has another tool
	jobsRun  = 400 // in a round; the small backlog has 750 due jobs
	// roomOfAJob is a generous share of the database, its indexes and its log, in bytes.
	roomOfAJob = 2 << 10
)

// The kinds of waiting jobs. A job's kind is its number modulo kinds, and the kinds without a name here are plain due jobs.
const (
	forLater = iota
	inSession
	kinds = 4
)

// backlog is a paused host with waiting jobs.
type backlog struct {
	*host

	name string
	size int
	next atomic.Int64 // the number of the next job
}

func BenchmarkBacklog(b *testing.B) {
	for _, kind := range []string{onSQLite, onPostgres} {
		b.Run(kind, func(b *testing.B) { compareBacklogs(b, kind) })
	}
}

func compareBacklogs(b *testing.B, kind string) {
	b.Helper()
	few, many := &backlog{name: "1,000 on " + kind, size: 1000}, &backlog{name: "1,000,000 on " + kind, size: program.Shrunk(1_000_000)}
	program.NeedDisk(b, os.TempDir(), int64(many.size)*roomOfAJob)
	figures := series{}
	for _, l := range []*backlog{few, many} {
		url, isThere := newDatabase(b, kind)
		if !isThere {
			return
		}
		l.host = newHost(b, url)
		l.pause()
		filling := repeat(b, fillers, l.size, func(ctx context.Context, _ int) error { return l.submit(ctx, int(l.next.Add(1))) })
		figures.add("filling-s", l.name, filling.Elapsed.Seconds())
		figures.add("filled-MiB", l.name, l.memory())
	}
	for range program.Rounds(9) {
		few.measure(figures)
		many.measure(figures)
	}
	figures.print(b)
	b.ReportMetric(program.Median(figures[[2]string{"filter-lookups", many.name}]), "backlog-filter@"+kind)
	for _, quantity := range []string{"submit-ms", "find-ms", "page-ms", "summary-ms", "start-ms", "memory-MiB", "rate"} {
		name, _, _ := strings.Cut(quantity, "-")
		b.ReportMetric(figures.ratio(quantity, many.name, few.name), "backlog-"+name+"@"+kind)
	}
}

// idOf scatters the ids over their index, as the host's own are.
func idOf(number int) string { return fmt.Sprintf("%016x", uint64(number)*0x9e3779b97f4a7c15) }

// submit spreads the jobs over 7 callers and 101 sessions.
func (l *backlog) submit(ctx context.Context, number int) error {
	var plan snakepit.Plan
	options := []snakepit.CallOption{snakepit.CallID(idOf(number)), snakepit.As(fmt.Sprint("caller-", number%7))}
	switch number % kinds {
	case forLater:
		plan.After = 12*time.Hour + rand.N(12*time.Hour)
	case inSession:
		options = append(options, snakepit.Session(fmt.Sprint("session-", number%101)))
	}
	tool, in := "echo", args{"data": "x"}
	if number%rareTool == 0 {
		tool, in = "sleep", args{"seconds": 0}
	}
	_, err := snakepit.Submit(ctx, l.sp, tool, in, plan, options...)
	return err
}

// measure adds a round, and leaves as many jobs waiting as it found.
func (l *backlog) measure(figures series) {
	l.stop()
	figures.add("start-ms", l.name, 1000*timeOf(func() {
		l.start()
		must(l.b, l.find(l.b.Context()))
	}))
	timeRequests := func(quantity string, n int, request func(context.Context) error) float64 {
		r := repeat(l.b, 1, n, func(ctx context.Context, _ int) error { return request(ctx) })
		figures.add(quantity, l.name, milliseconds(r.Quantile(0.5)))
		return milliseconds(r.Quantile(0.5))
	}
	lookUp, slowest := timeRequests("find-ms", 1000, l.find), 0.0
	timeRequests("page-ms", 100, l.readPage)
	timeRequests("summary-ms", 100, func(ctx context.Context) error {
		return l.sp.Call(ctx, jobwire.Tool, jobwire.Request{Op: jobwire.Summarize}, nil)
	})
	for name, filter := range filters() {
		filter.Op, filter.Limit = jobwire.List, pageSize
		slowest = max(slowest, timeRequests(name+"-ms", 20, func(ctx context.Context) error { return l.sp.Call(ctx, jobwire.Tool, filter, nil) }))
	}
	figures.add("filter-lookups", l.name, slowest/lookUp)
	before := l.unfinished()
	l.operate(jobwire.Resume)
	figures.add("rate", l.name, jobsRun/timeOf(func() {
		await(l.b, "the jobs' end", func() bool { return l.unfinished() <= before-jobsRun })
	}))
	l.pause()
	timeRequests("submit-ms", 100, l.submitDue)
	repeat(l.b, submitters, l.size-l.unfinished(), func(ctx context.Context, _ int) error { return l.submitDue(ctx) })
	figures.add("memory-MiB", l.name, l.memory())
}

// filters has each filter with many matches, and with few or none, which a scan would be slow to find.
func filters() map[string]jobwire.Request {
	tomorrow := time.Now().Add(20 * time.Hour).UnixMicro()
	return map[string]jobwire.Request{
		"queued": {State: jobwire.Queued}, "failed": {State: jobwire.Failed},
		"tool": {Tool: "echo"}, "rare-tool": {Tool: "sleep"},
		"session": {Session: "session-7"}, "no-session": {Session: "absent"}, "no-caller": {Caller: "absent"},
		"prefix": {Prefix: "f"}, "long-prefix": {Prefix: "ffff"},
		"since": {Since: tomorrow}, "until": {Until: 1},
	}
}

// submitDue replaces a job that has run.
func (l *backlog) submitDue(ctx context.Context) error {
	for {
		if number := int(l.next.Add(1)); number%kinds != forLater {
			return l.submit(ctx, number)
		}
	}
}

func (l *backlog) find(ctx context.Context) error {
	_, err := snakepit.FindJob(ctx, l.sp, idOf(1+rand.N(l.size)))
	return err
}

func (l *backlog) readPage(ctx context.Context) error {
	var page jobwire.Page
	err := l.sp.Call(ctx, jobwire.Tool, jobwire.Request{Op: jobwire.List, Limit: pageSize}, &page)
	if err == nil && len(page.Jobs) != pageSize {
		return fmt.Errorf("the page has %d jobs", len(page.Jobs))
	}
	return err
}

// memory is the host's in MiB, without the pages of files.
func (l *backlog) memory() float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", l.pid))
	must(l.b, err)
	_, rest, _ := strings.Cut(string(text), "\nAnonymous:")
	var kib float64
	_, err = fmt.Sscan(rest, &kib)
	must(l.b, err)
	return kib / 1024
}
