//go:build unix

package plugin

import (
	"bytes"
	"os/exec"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/driver"
)

// lineCounter counts the lines of a log that say something.
type lineCounter struct {
	text  []byte
	lines int
}

// Write implements io.Writer.
func (c *lineCounter) Write(data []byte) (int, error) {
	c.lines += bytes.Count(data, c.text)
	return len(data), nil
}

func TestNoLineIsLostHoweverFastAWorkerPrints(t *testing.T) {
	t.Parallel()
	onEachSpawner(t, func(t *testing.T, l *Launcher) {
		t.Helper()
		runLauncher(t, l)
		const lines = 50_000
		counter := &lineCounter{text: []byte("an error")}
		p := newProcess(driver.WorkerID("test-"+randomHex(4)), exec.Command("/bin/sh", "-c", "yes 'an error' | head -n 50000 >&2 & seq 50000; wait"),
			&workerLog{logger: hclog.New(&hclog.LoggerOptions{Output: counter, Level: hclog.Debug})}, l)
		if err := p.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		select {
		case <-p.outputLogged:
		case <-t.Context().Done():
		}
		if counter.lines != lines {
			t.Errorf("%d of %d lines are in the log", counter.lines, lines)
		}
	})
}

// slowLog takes its lines more slowly than every fixed wait for a dead worker's output allows.
type slowLog struct{ lineCounter }

// Write implements io.Writer.
func (l *slowLog) Write(data []byte) (int, error) {
	time.Sleep(outputPatience / 8)
	return l.lineCounter.Write(data)
}

func TestLastLinesOfADeadWorkerReachASlowLog(t *testing.T) {
	t.Parallel()
	onEachSpawner(t, func(t *testing.T, l *Launcher) {
		t.Helper()
		runLauncher(t, l)
		const lines = 28
		log := &slowLog{lineCounter{text: []byte("long")}}
		script := "for i in $(seq 28); do echo long $(seq 10000 17000) >&2; done" // 42 KB each
		p := newProcess(driver.WorkerID("test-"+randomHex(4)), exec.Command("/bin/sh", "-c", script),
			&workerLog{logger: hclog.New(&hclog.LoggerOptions{Output: log, Level: hclog.Debug})}, l)
		if err := p.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		<-p.outputLogged
		if log.lines != lines {
			t.Errorf("%d of %d lines are in the log", log.lines, lines)
		}
	})
}
