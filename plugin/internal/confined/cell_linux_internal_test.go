package confined

import (
	"bufio"
	"errors"
	"os/exec"
	"runtime"
	"testing"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// The interpreter has 48 MiB in common with its standby. Its cell changes half of them in place, and then the cell
// and a child take 16 MiB each.
const cellBesideAStandby = `
import os, sys
def wait():
    os.write(1, b'\n'); sys.stdin.read(); os._exit(0)
shared = bytearray(b'x') * (48 << 20)
if os.fork() == 0:
    os.setpgid(0, 0); wait()
if os.fork():
    for at in range(0, 24 << 20, 4096): shared[at] = 0
taken = b'z' * (16 << 20)
wait()`

func TestCellIsMeasuredAndStoppedWithoutItsStandby(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "python3", "-c", cellBesideAStandby)
	stdin, _ := cmd.StdinPipe()   // Start reports what is wrong
	stdout, _ := cmd.StdoutPipe() // as above
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(stdout)
	defer func() {
		_ = stdin.Close() // that ends the standby
		for lines.Scan() {
			t.Error("a further line")
		}
		_ = cmd.Wait() // it was killed
	}()
	for range 3 {
		lines.Scan()
	}
	interpreter, _ := readProcess(cmd.Process.Pid)
	c := cellAmong([]process{interpreter})
	if grown, unshared := c.growth()>>20, c.unshared()>>20; grown < 31 || grown > 36 || unshared < 56 || unshared > 68 {
		t.Fatalf("it has grown by %d MiB, and has %d MiB by itself", grown, unshared)
	}
	c.onRollback = func(error) {}
	c.stop(errors.New("full"))
	for _, p := range c.ending {
		for !proc.Gone(p.ID) {
			runtime.Gosched()
		}
	}
	if len(c.ending) != 2 || proc.Gone(c.setApart[0].ID) || len(cellAmong(c.setApart).ending) > 0 {
		t.Errorf("the standby is gone, or counts as a cell: %+v", c)
	}
}
