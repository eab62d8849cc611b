//go:build linux

package plugin

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// learning is an adapter whose import takes long and much memory.
const learning = `
import os
from sklearn.linear_model import LogisticRegression
from snakepit import tool

imported = os.getpid()

@tool
def forked() -> bool:
    return os.getpid() != imported
`

func TestForkedWorkersShareTheMemoryOfTheirImports(t *testing.T) {
	slow.Test(t)
	if err := exec.Command(Interpreter(t), "-c", "import sklearn").Run(); err != nil {
		t.Skip("scikit-learn isn't installed: pip install -r examples/digits/requirements.txt")
	}
	h := newTestHost(t, commandOf(t, learning))
	l, lines := h.comeBack(t)
	executed := readyAtOnce(t, l, h, 3, false)
	many := readyAtOnce(t, l, h, 50, true)
	if strings.Contains(lines.String(), "can't be forked") || strings.Contains(lines.String(), "is executed") {
		t.Fatalf("not all were forked:\n%s", lines)
	}
	if pss, whole := medianPSS(t, many), medianPSS(t, executed); 3*pss > whole {
		t.Errorf("a forked worker takes %d KiB of %d", pss, whole)
	}
	if err := syscall.Kill(many[0].Description().Process.PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-many[0].Done()
	oneReady(t, l, h, true)
}

func oneReady(t *testing.T, l *Launcher, h testHost, fork bool) driver.Worker {
	t.Helper()
	s := h.spec(driver.WorkerID("default-" + randomHex(4)))
	s.Settings.Fork = fork
	w, err := l.Launch(t.Context(), s, toolless{})
	if err != nil {
		t.Error(err)
		return nil
	}
	if got, err := callTool(t.Context(), w, "forked"); err != nil || got != fork {
		t.Errorf("forked = %v, %v; want %v", got, err, fork)
	}
	return w
}

func readyAtOnce(t *testing.T, l *Launcher, h testHost, n int, fork bool) []driver.Worker {
	t.Helper()
	workers := make([]driver.Worker, n)
	var all sync.WaitGroup
	for i := range workers {
		all.Go(func() { workers[i] = oneReady(t, l, h, fork) })
	}
	all.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return workers
}

func medianPSS(t *testing.T, workers []driver.Worker) int {
	t.Helper()
	var all []int
	for _, w := range workers {
		all = append(all, pssOf(t, w.Description().Process.PID))
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// pssOf is a process's share of the memory that it's in, in KiB.
func pssOf(t *testing.T, pid int) (pss int) {
	t.Helper()
	f, err := os.Open(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for sc := bufio.NewScanner(f); sc.Scan(); {
		if n, _ := fmt.Sscanf(sc.Text(), "Pss: %d kB", &pss); n == 1 {
			return pss
		}
	}
	t.Fatal("no PSS")
	return 0
}
