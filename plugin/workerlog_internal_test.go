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

	"github.com/snakepit-go/snakepit/internal/driver"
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

// Each of a worker's two pipes has a reader of its own. Here are more, so that some meet.
func TestReadersThatWaitForTheSameRoomDropNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := newOutputQueue()
		data := make([]byte, maxOutput/2) // one fits, and two don't
		var reading, closing sync.WaitGroup
		for range 8 {
			reading.Go(func() {
				for range 25 {
					q.putOrWait(stderrStream, data)
				}
			})
		}
		closing.Go(func() {
			reading.Wait()
			q.close()
		})
		missing := 0
		for pieces := q.take(); len(pieces) > 0; pieces = q.take() {
			for _, piece := range pieces {
				missing += piece.missing
			}
		}
		closing.Wait()
		if missing > 0 {
			t.Errorf("%d bytes were dropped", missing)
		}
	})
}

func TestRestOfADeadWorkersPipesWaitsForNoLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := newOutputQueue()
		q.put(stderrStream, make([]byte, maxOutput-outputPieceCost))
		began := time.Now()
		var reading sync.WaitGroup
		reading.Go(func() { q.putOrWait(stdoutStream, []byte("last")) })
		synctest.Wait()
		q.widen()
		reading.Wait()
		if rest := q.take(); time.Since(began) > 0 || string(rest[len(rest)-1].data) != "last" {
			t.Errorf("after %s the queue ends with %+v", time.Since(began), rest[len(rest)-1])
		}
	})
}

// slowLog takes its first lines slowly.
type slowLog struct {
	lineCounter

	slowLines int
	pause     time.Duration
}

// Write implements io.Writer.
func (l *slowLog) Write(data []byte) (int, error) {
	if l.lines < l.slowLines {
		time.Sleep(l.pause)
	}
	return l.lineCounter.Write(data)
}

func TestALogThatTakesSingleLinesKeepsItsWorkerWaiting(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := NewLauncher(Config{Dir: t.TempDir()})
		const line, perPiece, pieces = "a line of some forty bytes, with its end\n", 300, 100
		log := &slowLog{lineCounter: lineCounter{text: []byte("a line")}, slowLines: 2 * perPiece, pause: outputPatience / 2}
		p := newProcess("test", exec.Command("/bin/true"), &workerLog{logger: hclog.New(&hclog.LoggerOptions{Output: log, Level: hclog.Debug})}, l)
		told, silence := time.Now(), time.Duration(0)
		p.output.confirmTo(func(int) { told, silence = time.Now(), max(silence, time.Since(told)) })
		p.logOutput()
		for range pieces {
			p.output.putOrWait(stderrStream, bytes.Repeat([]byte(line), perPiece))
		}
		p.output.close()
		l.wg.Wait()
		if log.lines != pieces*perPiece {
			t.Errorf("%d of %d lines are in the log", log.lines, pieces*perPiece)
		}
		if silence >= outputPatience {
			t.Errorf("the shim has heard nothing for %s, and has dropped lines", silence)
		}
	})
}
