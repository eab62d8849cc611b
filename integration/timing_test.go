//go:build integration && linux

package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// leaseLength is how many seconds the leases of the node in a folder last.
func (p *place) leaseLength(t *testing.T, node string) float64 {
	t.Helper()
	c := p.clusterOn(t, node)
	for _, x := range c.Nodes {
		if x.ID == c.Node {
			return x.LeaseLength
		}
	}
	return 0
}

// stall stops a host's process for a while.
func (m *member) stall(t *testing.T, while time.Duration) {
	t.Helper()
	if err := syscall.Kill(m.PID, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	<-time.After(while) // as long as the fault lasts
	if err := syscall.Kill(m.PID, syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
}

func TestHostThatHasStalledKeepsItsSessionsInTheNextStall(t *testing.T) {
	slow.Test(t)
	const stall = 1500 * time.Millisecond // longer than a lease and its grace
	p := newPlace(t)
	p.timing = nil
	second := p.member(t, "n2", p.member(t, "n1"))
	second.stall(t, stall)
	eventually(t, "its leases are longer", func() bool {
		c := decode[struct{ Lease struct{ Left float64 } }](t, p.must(t, "cluster", "status", "-o", "json", "--host", second.Address))
		return c.Lease.Left > 3
	})
	before := p.on(t, second.Address, "s", "note", "word=a")
	second.stall(t, stall)
	if got := p.on(t, second.Address, "s", "note", "word=b"); got.PID != before.PID || got.Restored || len(got.Memory) != 2 || p.owns(t, "n2") != 1 {
		t.Errorf("after the stall: %+v, and before: %+v", got, before)
	}
}

func TestTimingIsChangedUnderLoadWithoutAFailedCall(t *testing.T) {
	slow.Test(t)
	p := newPlace(t)
	p.timing = nil
	file := filepath.Join(p.dir, "timing.yaml")
	configure := func(timing string) {
		if err := os.WriteFile(file, []byte("stall_allowance: 0s\ntiming: "+timing+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	configure("lan")
	var nodes []*member
	for _, name := range []string{"n1", "n2", "n3"} {
		at := seat{address: program.FreeAddress(t), machine: name, adapter: p.adapter(t, "node.py"), more: []string{"-c", file}}
		nodes = append(nodes, p.memberOn(t, name, at, nodes...))
	}
	p.awaitThreeVoters(t)
	var stop atomic.Bool
	var load sync.WaitGroup
	var calls atomic.Int64
	defer load.Wait()
	defer stop.Store(true)
	for _, m := range nodes {
		p.on(t, m.Address, m.ID, "note", "word=0")
		load.Go(func() {
			if err := rememberUntil(t, addresses(nodes...), m.ID, &stop, &calls); err != nil {
				t.Error(err)
			}
		})
	}
	configure("slow")
	for i, m := range nodes {
		name := fmt.Sprint("n", i+1)
		data := "--data-dir=" + filepath.Join(p.dir, name)
		p.must(t, "upgrade", data)
		next := m.nextReady(t)
		t.Cleanup(func() { p.stopHost(t, next.PID) })
		eventually(t, name+" has longer leases, and the status says whether timings differ", func() bool {
			return p.leaseLength(t, name) == 3 && strings.Contains(p.must(t, "cluster", "status", data), "timings differ") == (i < 2)
		})
	}
	t.Logf("%d calls", calls.Load())
}
