//go:build unix

package plugin

import (
	"bytes"
	"os/exec"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/slow"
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
	slow.Test(t)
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

// lateLog takes its first line only when a process's end has been told.
type lateLog struct {
	lineCounter

	exited <-chan struct{}
}

// Write implements io.Writer.
func (l *lateLog) Write(data []byte) (int, error) {
	<-l.exited
	return l.lineCounter.Write(data)
}

func TestLastLinesOfADeadWorkerReachASlowLog(t *testing.T) {
	t.Parallel()
	onEachSpawner(t, func(t *testing.T, l *Launcher) {
		t.Helper()
		runLauncher(t, l)
		const lines = 2500 // more than the shim's window, and less than the window and a pipe
		log := &lateLog{lineCounter: lineCounter{text: []byte("a line")}}
		p := newProcess(driver.WorkerID("test-"+randomHex(4)), exec.Command("/bin/sh", "-c", "seq -f 'a line %057g' 2500 >&2"),
			&workerLog{logger: hclog.New(&hclog.LoggerOptions{Output: log, Level: hclog.Debug})}, l)
		log.exited = p.exited
		if err := p.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		<-p.outputLogged
		if log.lines != lines {
			t.Errorf("%d of %d lines are in the log", log.lines, lines)
		}
	})
}

func TestOutputWaitsForALogAsLongAsThatTakesAnything(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := newOutputQueue()
		q.put(stderrStream, make([]byte, maxOutput-outputPieceCost))
		var printing sync.WaitGroup
		printing.Go(func() { q.putOrWait(stderrStream, []byte("last")) })
		for range 5 {
			time.Sleep(outputPatience / 2)
			q.confirm(1, false)
		}
		q.take()
		printing.Wait()
		q.close()
		if rest := q.take(); len(rest) != 1 || string(rest[0].data) != "last" {
			t.Errorf("the queue has %+v", rest)
		}
	})
}
