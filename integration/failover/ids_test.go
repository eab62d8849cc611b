//go:build integration && linux

package failover_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/integration/census"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// idFault strikes a node, and mends it after a time.
type idFault struct {
	name   string
	strike func(s *site, n *node, lasts func())
}

func idFaults() []idFault {
	return []idFault{
		{"a crash", func(s *site, n *node, _ func()) { s.restartAfter(unix.SIGKILL, func() {}, n) }},
		{"a stop", func(s *site, n *node, _ func()) { s.restartAfter(unix.SIGTERM, func() {}, n) }},
		{"moves", func(_ *site, n *node, _ func()) {
			for caller := 0; caller < chargers; caller += 2 {
				_, _ = n.try("sessions", "move", fmt.Sprint("s", caller), n.name) // the last fault may still move it
			}
		}},
		{"a partition", func(s *site, n *node, lasts func()) {
			s.isolate(n)
			lasts()
			s.rejoin(n)
		}},
		{"a long crash", func(s *site, n *node, lasts func()) { s.restartAfter(unix.SIGKILL, lasts, n) }},
		{"two crashes", func(s *site, n *node, lasts func()) { s.restartAfter(unix.SIGKILL, lasts, n, s.other(n)) }},
		{"a reload", func(_ *site, n *node, _ func()) { n.tool("reload") }},
		{"an upgrade", func(_ *site, n *node, _ func()) { n.tool("upgrade") }},
		{"a freeze", func(_ *site, n *node, lasts func()) {
			host := n.holdHost()
			defer host.Close()
			host.Signal(unix.SIGSTOP)
			lasts()
			host.Signal(unix.SIGCONT)
		}},
	}
}

// holdHost finds the node's process, which is another one after an upgrade.
func (n *node) holdHost() *census.Held {
	var record struct{ PID int }
	text, _ := os.ReadFile(filepath.Join(n.data, "host.json"))
	_ = json.Unmarshal(text, &record)
	id, err := proc.Identify(record.PID)
	if err != nil {
		n.site.t.Fatalf("%s doesn't run: %v", n.name, err)
	}
	held, err := census.Hold(id)
	if err != nil {
		n.site.t.Fatal(err)
	}
	return held
}

func (s *site) endBy(sig unix.Signal, nodes ...*node) {
	for _, n := range nodes {
		host := n.holdHost()
		host.Signal(sig)
		if host.Ended(patience)[0].IsZero() {
			s.t.Errorf("%s doesn't end", n.name)
		}
		host.Close()
		n.kill()
	}
}

func (s *site) restartAfter(sig unix.Signal, away func(), nodes ...*node) {
	s.endBy(sig, nodes...)
	away()
	for _, n := range nodes {
		n.begin()
	}
	for _, n := range nodes {
		n.await()
	}
}

func TestNoIDRunsTwice(t *testing.T) {
	slow.System(t)
	faults := idFaults()
	count := program.Rounds(len(faults))
	seed, _ := strconv.ParseUint(os.Getenv("SNAKEPIT_TEST_SEED"), 10, 64)
	dice := rand.New(rand.NewPCG(seed, 0))
	s := chargeSite(t, "slots=4", "result_ttl=2h")
	s.start()
	load := s.startCharges(seed)
	for i := range count {
		if i%len(faults) == 0 {
			dice.Shuffle(len(faults), func(a, b int) { faults[a], faults[b] = faults[b], faults[a] })
		}
		load.awaitProgress()
		fault, victim, lasts := faults[i%len(faults)], s.nodes[dice.IntN(len(s.nodes))], time.Duration(200+dice.IntN(3800))*time.Millisecond
		t.Logf("%s: %s of %s, for %s", time.Now().Format(time.TimeOnly), fault.name, victim.name, lasts)
		fault.strike(s, victim, func() { pause(t.Context(), lasts) })
	}
	load.awaitProgress()
	load.judge()
	s.endBy(unix.SIGTERM, s.nodes...)
}
