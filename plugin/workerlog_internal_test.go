//go:build unix

package plugin

import (
	"bytes"
	"os/exec"
	"testing"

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
