//go:build integration && linux

package failover_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// upgradeWait is the knob upgrade_wait in the tests with faults.
const upgradeWait = 500 * time.Millisecond

// upgradePool gives the workers another variable. All nodes read one file, so it upgrades each of them.
func (r jobRound) upgradePool() {
	pools, err := os.ReadFile(filepath.Join("testdata", "errands.yaml"))
	if err != nil {
		r.t.Fatal(err)
	}
	edition := fmt.Sprint("edition-", r.dice.Uint32())
	if err := os.WriteFile(r.config, fmt.Appendf(pools, "env: {EDITION: %s}\n", edition), 0o600); err != nil {
		r.t.Fatal(err)
	}
	for _, n := range r.nodes {
		session := edition + "-" + n.name
		r.upgradeUnder(n, r.startEndlessJob(n, session))
		if got := strings.TrimSpace(r.insist(n, "call", "edition", "--session", session)); got != edition {
			r.t.Fatalf("after the upgrade of %s a worker has %q, want %q", n.name, got, edition)
		}
	}
}

// startEndlessJob returns a job that runs on a worker of a node until its file exists. Any node may have taken the job.
func (r jobRound) startEndlessJob(n *node, session string) *errand {
	r.insist(n, "call", "edition", "--session", session)
	if r.lan != nil {
		r.insist(n, "sessions", "move", session, n.name)
	}
	e := r.load.add(errand{session: session, node: r.dice.IntN(len(r.nodes)), lasts: time.Hour, until: filepath.Join(r.dir, session)})
	r.load.submit(e)
	r.load.awaitStarts(e, 1)
	return e
}

// upgradeUnder lets the job end once the upgrade has waited for longer than it does for a call. An upgrade that doesn't wait
// fails the job.
func (r jobRound) upgradeUnder(n *node, e *errand) {
	underWay, end := context.WithCancel(r.t.Context())
	var upgrading sync.WaitGroup
	defer upgrading.Wait()
	upgrading.Go(func() {
		defer end()
		if _, err := n.try("upgrade"); err != nil {
			r.t.Errorf("snakepit upgrade on %s: %v", n.name, err)
		}
	})
	r.eventually("an upgrade that waits for jobs", func() bool {
		pause(underWay, 200*time.Millisecond)
		status, _ := n.try("status") //nolint:contextcheck // The host may be handing over.
		return underWay.Err() != nil || strings.Contains(status, "an upgrade waits for the running jobs")
	})
	pause(underWay, 3*upgradeWait)
	if err := os.WriteFile(e.until, nil, 0o600); err != nil {
		r.t.Fatal(err)
	}
}
