package memorystore

import (
	"crypto/sha256"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// addIdle records so many sessions with a checkpoint on the given nodes, and puts them into this node's index without files.
func (r *rig) addIdle(sessions int, nodes ...string) {
	for i := range sessions {
		id := driver.SessionID(fmt.Sprint("idle", i))
		h := hash(sha256.Sum256([]byte(id)))
		r.registry.commit(r.tb, id, h, nodes...)
		r.index.addDamaged(h)
	}
}

// countScans counts the reads of the registry from now on.
func (r *registry) countScans() *atomic.Int64 {
	var scans atomic.Int64
	r.change(func() { r.afterRead = func() { scans.Add(1) } })
	return &scans
}

// scansWithin returns how many scans the next stretch of a bubble's time brings.
func scansWithin(scans *atomic.Int64, d time.Duration) int64 {
	synctest.Wait()
	before := scans.Load()
	<-time.After(d)
	synctest.Wait()
	return scans.Load() - before
}

func TestScansCostTheSameForTenTimesTheSessions(t *testing.T) {
	duties := map[string]func(*testing.T, *testNode){
		"repair": func(t *testing.T, n *testNode) { t.Helper(); n.repair.run(t.Context()) },
		"collector": func(t *testing.T, n *testNode) {
			t.Helper()
			for n.restCollector(t.Context()) {
				n.garbage(t.Context())
			}
		},
	}
	for name, run := range duties {
		var rowsRead []int64
		for _, sessions := range []int{2000, 20_000} {
			n, _, b, _ := newNetwork(t)
			b.addIdle(sessions, "a", "b")
			scans := n.registry.countScans()
			synctest.Test(t, func(t *testing.T) {
				go run(t, b)
				rowsRead = append(rowsRead, int64(sessions)*scansWithin(scans, time.Minute))
			})
		}
		if rowsRead[1] > 2*rowsRead[0] {
			t.Errorf("in a minute the %s reads %d rows of few sessions, and %d of many", name, rowsRead[0], rowsRead[1])
		}
	}
}

func TestRepairDoesNotRestWhileANodeGoesDown(t *testing.T) {
	n, _, b, c := newNetwork(t)
	b.addIdle(20_000, "a", "b")
	scans := n.registry.countScans()
	synctest.Test(t, func(t *testing.T) {
		go b.repair.run(t.Context())
		<-time.After(repairPause)
		if got := scansWithin(scans, repairPause); got != 0 {
			t.Errorf("%d scans without a change", got)
		}
		c.setState(Down)
		if got := scansWithin(scans, 3*repairPause); got != 3 {
			t.Errorf("%d scans in the first three rounds of a grace", got)
		}
	})
}

func TestRepairDoesNotRestAfterAFailedVisit(t *testing.T) {
	_, a, b, c := newNetwork(t)
	a.save("ann", dict("a"))
	b.leave()
	c.setFault(failWith(errdefs.DiskFull))
	now := time.Now()
	a.repair.round(t.Context(), now)
	if a.repair.restUntil.After(now) {
		t.Error("the repair rests")
	}
}

func TestNewBytesEndTheRestOfTheCollector(t *testing.T) {
	const sessions = 10_000
	r := newRig(t)
	r.addIdle(sessions)
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		time.AfterFunc(collectPause/2, func() {
			r.index.pin(&manifest{encoded: make([]byte, sessions*growthPerCheckpoint)}, 0)
		})
		r.restCollector(t.Context())
		if took := time.Since(began); took != collectPause {
			t.Errorf("the collector has rested for %s", took)
		}
	})
}

func TestProbesOfANewcomerDoNotCountManySessionsAgain(t *testing.T) {
	n, _, b, _ := newNetwork(t)
	b.leftToRepair.Store(manySessions + 1)
	scans := n.registry.countScans()
	wantWords(t, b.CheckRepaired(), checkpoint.ErrRepairing.Error())
	if scans.Load() != 0 {
		t.Error("the probe has read the registry")
	}
}
