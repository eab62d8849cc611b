//go:build integration && linux

package integration_test

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
)

// amount reads how much a measurement is to do, and skips it where the variable doesn't say.
func amount(t *testing.T, variable string) int {
	t.Helper()
	n, err := strconv.Atoi(os.Getenv(variable))
	if err != nil || n < 1 {
		t.Skip(variable + " isn't set")
	}
	return n
}

// sklearn writes an adapter that imports scikit-learn, and returns its path.
func (p *place) sklearn(t *testing.T) string {
	t.Helper()
	adapter := filepath.Join(p.dir, "learn.py")
	if err := os.WriteFile(adapter, []byte(sklearnAdapter), 0o600); err != nil {
		t.Fatal(err)
	}
	return adapter
}

// TestTimeOfManySessions measures how long one host takes to open sessions by their first calls,
// beside as many calls without a session, to restore them, and to start with them: figures of
// docs/operations.md.
func TestTimeOfManySessions(t *testing.T) {
	n, p := amount(t, "SNAKEPIT_TEST_SESSIONS"), newPlace(t)
	start := func() *server {
		return p.serve(t, p.sklearn(t), "-o", "json", "--workers", "2", "--set", "max_sessions=unlimited", "--set", "prefetch="+cmp.Or(os.Getenv("SNAKEPIT_TEST_PREFETCH"), "0"))
	}
	s := start()
	socket, file := decode[readyLine](t, s.ready).Socket, filepath.Join(p.dir, "backup")
	c, err := client.Dial(t.Context(), socket)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	plain := callMany(t, c, n, func(int) string { return "" })
	opening := callMany(t, c, n, strconv.Itoa)
	t.Logf("%d calls: %s without a session, %s with a new one each", n, plain, opening)
	p.must(t, "cluster", "backup", "--host", socket, file)
	began := time.Now()
	if out := p.must(t, "sessions", "restore", "--replace", "--host", socket, file); !strings.Contains(out, "sessions="+strconv.Itoa(n)+" ") {
		t.Errorf("restore: %s", out)
	}
	t.Logf("all were restored in %s", time.Since(began))
	s.stop(t, syscall.SIGTERM)
	began = time.Now()
	start()
	t.Logf("the host started with them in %s", time.Since(began))
}

// callMany makes n calls by 256 callers, and returns how long they take.
func callMany(t *testing.T, c *client.Client, n int, session func(int) string) time.Duration {
	t.Helper()
	const callers = 256
	began := time.Now()
	var calling sync.WaitGroup
	for first := range callers {
		calling.Go(func() {
			for i := first; i < n && !t.Failed(); i += callers {
				if err := c.Call(t.Context(), "pid", nil, nil, snakepit.Session(session(i))); err != nil {
					t.Error(err)
				}
			}
		})
	}
	calling.Wait()
	return time.Since(began)
}

// setupTimes is an adapter that imports scikit-learn, and leaves a file when its first worker is set up.
const setupTimes = `import contextlib

import sklearn.linear_model
from snakepit import Adapter, tool


class First(Adapter):
    def setup(self):
        with contextlib.suppress(FileExistsError):
            open(__file__ + ".first", "x").close()

    @tool
    def nothing(self) -> None:
        pass
`

// TestTimeOfFiftyForkedWorkers measures how long after the first worker of a pool all are ready: a
// figure of docs/operations.md.
func TestTimeOfFiftyForkedWorkers(t *testing.T) {
	var times []time.Duration
	for range amount(t, "SNAKEPIT_TEST_ROUNDS") {
		p := newPlace(t)
		adapter := filepath.Join(p.dir, "first.py")
		if err := os.WriteFile(adapter, []byte(setupTimes), 0o600); err != nil {
			t.Fatal(err)
		}
		s := p.serve(t, adapter, "--workers", "50", "--set", "start=fork")
		first, err := os.Stat(adapter + ".first")
		if err != nil {
			t.Fatal(err)
		}
		times = append(times, time.Since(first.ModTime()))
		s.stop(t, syscall.SIGTERM)
	}
	slices.Sort(times)
	t.Logf("%d starts: median %s, longest %s", len(times), times[len(times)/2], times[len(times)-1])
}
