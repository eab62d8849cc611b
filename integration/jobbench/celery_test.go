//go:build integration && linux

package jobbench_test

import (
	"context"
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
)

// celery is a Redis that syncs each write, and a Celery worker. `make measure-jobs` installs both.
type celery struct {
	b       *testing.B
	worker  process
	python  string
	address string // of Redis
}

func newCelery(b *testing.B) *celery {
	b.Helper()
	tools := filepath.Join(program.Root(b), ".bin")
	c := &celery{b: b, python: filepath.Join(tools, "celery", "bin", "python"), address: program.FreeAddress(b)}
	ip, port, _ := net.SplitHostPort(c.address)
	startProcess(b, filepath.Join(tools, "redis", "bin", "redis-server"),
		"--bind", ip, "--port", port, "--dir", b.TempDir(), "--save", "", "--appendonly", "yes", "--appendfsync", "always")
	await(b, "Redis", func() bool {
		conn, err := new(net.Dialer).DialContext(b.Context(), "tcp", c.address)
		return err == nil && conn.Close() == nil
	})
	c.startWorker()
	return c
}

func (c *celery) startWorker() {
	c.worker = startProcess(c.b, c.python, "testdata/tasks.py", c.address, "work", workers)
}

// ask runs a function of tasks.py, and returns what it has printed.
func (c *celery) ask(ctx context.Context, words ...string) string {
	cmd := exec.CommandContext(ctx, c.python, append([]string{"testdata/tasks.py", c.address}, words...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if ctx.Err() == nil {
		must(c.b, err)
	}
	return strings.TrimSpace(string(out))
}

func (c *celery) run(n int) float64 {
	ctx, cancel := context.WithTimeout(c.b.Context(), patience)
	defer cancel()
	seconds, err := strconv.ParseFloat(c.ask(ctx, "run", strconv.Itoa(submitters), strconv.Itoa(n)), 64)
	must(c.b, err)
	return seconds
}

func (c *celery) submitMarks(folder string, marks []mark) {
	text, err := json.Marshal(marks)
	must(c.b, err)
	c.worker.stop()
	c.ask(c.b.Context(), "submit_marks", folder, string(text))
	c.startWorker()
}

// crashAndRestart kills the worker with its processes, which can't deliver anything without it.
func (c *celery) crashAndRestart() {
	must(c.b, syscall.Kill(-c.worker.pid, syscall.SIGKILL))
	c.worker.stop()
	c.startWorker()
}

func (c *celery) hasResult(ctx context.Context, id string) bool {
	return c.ask(ctx, "await_result", id) != ""
}
