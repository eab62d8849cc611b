//go:build integration && linux

package jobbench_test

import (
	"context"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

func BenchmarkJobsQuickCalls(b *testing.B) {
	type call struct {
		name, tool string
		in         args
		n          int // in a round, or in the backlog
	}
	quick := []call{{"10ms", "sleep", args{"seconds": 0.01}, 150}, {"empty", "echo", args{"data": "x"}, 3000}}
	for _, backlog := range []call{{"sleeping", "sleep", args{"seconds": 0.1}, 1000}, {"trivial", "echo", args{"data": "x"}, 50_000}} {
		h, times := newHost(b, ""), series{}
		running, paused := backlog.name+" jobs", backlog.name+" jobs, paused"
		measure := func(beside string) {
			for _, c := range quick {
				r := repeat(b, 1, c.n, func(ctx context.Context, _ int) error { return h.sp.Call(ctx, c.tool, c.in, nil) })
				times.add(c.tool, beside, milliseconds(r.Quantile(0.95)))
			}
		}
		h.pause()
		for range program.Rounds(7) {
			h.submitMany(backlog.n-h.unfinished(), backlog.tool, backlog.in)
			measure(paused)
			h.operate(jobwire.Resume)
			await(b, "the first jobs", func() bool { return h.unfinished() < backlog.n })
			measure(running)
			h.pause()
			if h.unfinished() == 0 {
				b.Skipf("left out: this machine runs %d %s in less than a round", backlog.n, running)
			}
		}
		h.stop()
		times.print(b)
		for _, c := range quick {
			b.ReportMetric(times.ratio(c.tool, running, paused), "jobs-"+c.name+"-beside-"+backlog.name)
		}
	}
}
