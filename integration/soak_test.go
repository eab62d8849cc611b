//go:build integration && linux

package integration_test

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// The knobs of the soak's nodes.
const (
	soakSessionTTL  = 10 * time.Second
	soakSleepAfter  = 4 * time.Second
	soakResultTTL   = 5 * time.Second
	soakMaxSessions = 10000
	soakMaxCallIDs  = 200000
	soakWorkers     = 3
)

// fewestSamples gives each quarter of a run some, however busy the machine is.
const fewestSamples = 20

// soakLongCallers leaves each node a worker without a long call.
const soakLongCallers = soakWorkers - 1

// TestSoakLosesNoCallAndLevelsOff is `make soak`, which sets its length and its callers. Users come and go on
// three nodes as fast as these answer, and some return before or after their sleep and their TTL. No fault is
// brought about, so no call may fail. A repeated id must get the same answer, a session's counter must go on
// until its TTL may have passed, and no session may be left at the end. compareLevels judges memory, descriptors
// and disk, most sharply under a steady load on the machine. The test needs no root.
func TestSoakLosesNoCallAndLevelsOff(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	length, err := time.ParseDuration(cmp.Or(os.Getenv("SNAKEPIT_TEST_SOAK"), "30s"))
	if err != nil || length < 2*soakSessionTTL {
		t.Fatalf("SOAK must be a time of at least %s, such as 20m", 2*soakSessionTTL)
	}
	callers, err := strconv.Atoi(cmp.Or(os.Getenv("SNAKEPIT_TEST_CALLERS"), "4"))
	if err != nil || callers < 1 || callers > 1000 {
		t.Fatal("CALLERS must be a number from 1 to 1000")
	}
	s := newSoak(t)
	samples := s.run(t, length, callers)
	s.judgeCalls(t, length)
	judgeLevels(t, samples, length)
	eventually(t, "every session has expired and is gone", func() bool { return s.sessions(t) == 0 })
}

// soak is three nodes, a client of all, and what its callers have seen.
type soak struct {
	*place

	nodes  []*member
	client *client.Client
	tally  soakTally
}

func newSoak(t *testing.T) *soak {
	t.Helper()
	s := &soak{place: newPlace(t)}
	var knobs []string
	for knob, value := range map[string]any{
		"session_ttl": soakSessionTTL, "sleep_after": soakSleepAfter, "result_ttl": soakResultTTL, "checkpoint_interval": time.Second,
		"max_sessions": soakMaxSessions, "max_call_ids": soakMaxCallIDs,
	} {
		knobs = append(knobs, "--set", fmt.Sprint(knob, "=", value))
	}
	knobs = append(knobs, "--workers", strconv.Itoa(soakWorkers))
	adapter := s.adapter(t, "soak.py")
	for _, name := range []string{"n1", "n2", "n3"} {
		at := seat{address: program.FreeAddress(t), machine: name, adapter: adapter, more: knobs}
		s.nodes = append(s.nodes, s.memberOn(t, name, at, s.nodes...))
	}
	s.awaitThreeVoters(t)
	t.Cleanup(func() { s.stopNodes(t) })
	s.client = dialed(t, addresses(s.nodes...))
	return s
}

// stopNodes shows the end of what each node has logged, which is only errors.
func (s *soak) stopNodes(t *testing.T) {
	t.Helper()
	const shown = 4000
	for i, m := range s.nodes {
		m.stop(t, syscall.SIGTERM)
		if log := m.stderr.String(); log != "" {
			t.Logf("n%d has logged:\n%s", i+1, log[max(len(log)-shown, 0):])
		}
	}
}

// run makes calls for a time, and samples the nodes meanwhile. It prints a line each minute.
func (s *soak) run(t *testing.T, length time.Duration, callers int) (samples []soakSample) {
	t.Helper()
	stop := make(chan struct{})
	var calling sync.WaitGroup
	defer calling.Wait()
	defer close(stop)
	for n := range callers + soakLongCallers {
		c := newSoakCaller(s, n, callers)
		calling.Go(func() { c.run(t.Context(), stop) })
	}
	began, lines := time.Now(), min(time.Minute, length/3)
	tick := time.NewTicker(min(2*time.Second, length/fewestSamples/2))
	defer tick.Stop()
	var printed soakSample
	for time.Since(began) < length || len(samples) < fewestSamples {
		<-tick.C
		now := s.sample(t, time.Since(began))
		samples = append(samples, now)
		if now.at/lines > printed.at/lines {
			t.Log(now.line(printed, s.sessions(t)))
			printed = now
		}
		for _, fault := range s.tally.takeNewFaults() {
			t.Error(fault)
		}
	}
	return samples
}

// sessions is how many sessions the nodes have.
func (s *soak) sessions(t *testing.T) (n int) {
	t.Helper()
	for i := range s.nodes {
		n += s.owns(t, fmt.Sprint("n", i+1))
	}
	return n
}

// judgeCalls fails for each fault, and for a run that lacked a kind of call.
func (s *soak) judgeCalls(t *testing.T, length time.Duration) {
	t.Helper()
	for _, fault := range s.tally.takeNewFaults() {
		t.Error(fault)
	}
	all := s.tally.counts()
	t.Logf("in %s: %d calls answered, %d of them long, in %d sessions; %d ids repeated; %d faults %v",
		length, all.answered, all.long, all.opened, all.repeated, all.faults, s.tally.kinds)
	t.Logf("a session's call has come after a move %d times, after its sleep %d times, and after its expiry %d times", all.moved, all.woken, all.reopened)
	if min(all.long, all.opened, all.repeated, all.moved, all.woken, all.reopened) == 0 {
		t.Error("the run lacked a kind of call")
	}
}
