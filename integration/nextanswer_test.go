//go:build integration && linux

package integration_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
)

const sklearnAdapter = `import os

import sklearn.linear_model
from snakepit import tool


@tool
def pid() -> int:
    return os.getpid()
`

// TestTimeToTheNextAnswerAfterAKill measures how long a pool of one worker is without an answer
// after the worker's SIGKILL: the table of docs/operations.md. It runs only when
// SNAKEPIT_TEST_ROUNDS says how many kills there are to be.
func TestTimeToTheNextAnswerAfterAKill(t *testing.T) {
	rounds := amount(t, "SNAKEPIT_TEST_ROUNDS")
	for _, start := range []string{"exec", "fork"} {
		for _, spares := range []int{0, 1} {
			t.Run(start+", spare workers: "+strconv.Itoa(spares), func(t *testing.T) {
				p := newPlace(t)
				s := p.serve(t, p.sklearn(t), "-o", "json", "--set", "pool_size=1", "--set", "start="+start, "--set", "spare_workers="+strconv.Itoa(spares))
				c, err := client.Dial(t.Context(), decode[readyLine](t, s.ready).Socket)
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				var times []time.Duration
				for range rounds {
					times = append(times, nextAnswer(t, c, spares))
				}
				slices.Sort(times)
				t.Logf("%d kills: median %s, longest %s", rounds, times[len(times)/2], times[len(times)-1])
			})
		}
	}
}

// nextAnswer kills the pool's worker once its spare ones stand by, and returns the time until
// another worker answers.
func nextAnswer(t *testing.T, c *client.Client, spares int) time.Duration {
	t.Helper()
	eventually(t, "all spare workers", func() bool {
		all, err := c.Workers(t.Context(), "")
		ready := 0
		for _, w := range all {
			if w.GetState() == "spare" {
				ready++
			}
		}
		return err == nil && ready == spares
	})
	pid, err := snakepit.Call[int](t.Context(), c, "pid", nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.Kill(pid, unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	killed := time.Now()
	eventually(t, "another worker's answer", func() bool {
		next, err := snakepit.Call[int](t.Context(), c, "pid", nil)
		return err == nil && next != pid
	})
	return time.Since(killed)
}
