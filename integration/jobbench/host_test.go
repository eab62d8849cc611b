//go:build integration && linux

package jobbench_test

import (
	"context"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

type args = map[string]any

// host is a `snakepit serve` with default knobs, and a client of it.
type host struct {
	process

	b             *testing.B
	sp            *client.Client
	dir, database string
}

func newHost(b *testing.B, database string) *host {
	b.Helper()
	h := &host{b: b, dir: b.TempDir(), database: database}
	h.start()
	return h
}

func (h *host) start() {
	socket := filepath.Join(h.dir, "s")
	h.process = startProcess(h.b, binary, "serve", "testdata/tools.py", "-o", "json", "--workers", workers, "--data-dir", filepath.Join(h.dir, "data"),
		"--set", "python="+program.Python(h.b), "--set", "socket="+socket, "--set", "job_database="+h.database)
	sp, err := client.Dial(h.b.Context(), socket)
	must(h.b, err)
	h.b.Cleanup(func() { _ = sp.Close() })
	h.sp = sp
}

// operate pauses, resumes or only counts the jobs.
func (h *host) operate(op jobwire.Op) (s jobwire.Summary) {
	must(h.b, h.sp.Call(h.b.Context(), jobwire.Tool, jobwire.Request{Op: op}, &s))
	return s
}

func (h *host) unfinished() int {
	s := h.operate(jobwire.Summarize)
	return int(s.Queued + s.Running)
}

// pause returns when no job runs.
func (h *host) pause() {
	h.operate(jobwire.Pause)
	await(h.b, "the running jobs", func() bool { return h.operate(jobwire.Summarize).Running == 0 })
	h.checkNoneFailed()
}

// checkNoneFailed keeps a quick failure from counting as work.
func (h *host) checkNoneFailed() {
	for job, err := range snakepit.Jobs(h.b.Context(), h.sp, snakepit.JobFilter{State: snakepit.JobFailed}) {
		must(h.b, err)
		h.b.Fatalf("job %s has failed: %v", job.ID, job.Err)
	}
}

func (h *host) submitMany(n int, tool string, in args) {
	repeat(h.b, submitters, n, func(ctx context.Context, _ int) error {
		_, err := snakepit.Submit(ctx, h.sp, tool, in, snakepit.Plan{})
		return err
	})
}

func (h *host) run(n int) float64 {
	return timeOf(func() {
		h.submitMany(n, "echo", args{"data": "x"})
		await(h.b, "the jobs' end", func() bool { return h.unfinished() == 0 })
		h.checkNoneFailed()
	})
}

func (h *host) submitMarks(folder string, marks []mark) {
	h.pause()
	defer h.operate(jobwire.Resume)
	for _, m := range marks {
		_, err := snakepit.Submit(h.b.Context(), h.sp, "mark", args{"path": filepath.Join(folder, m.Name), "seconds": m.Seconds}, snakepit.Plan{}, snakepit.CallID(m.Name))
		must(h.b, err)
	}
}

func (h *host) crashAndRestart() {
	must(h.b, syscall.Kill(h.pid, syscall.SIGKILL))
	h.stop()
	h.start()
}

func (h *host) hasResult(ctx context.Context, id string) bool {
	job, err := snakepit.FindJob(ctx, h.sp, id)
	must(h.b, err)
	err = job.Result(ctx, nil)
	if ctx.Err() == nil {
		must(h.b, err)
	}
	return err == nil
}
