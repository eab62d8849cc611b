package pool

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/driver"
)

func quietPool(size, queue int) *Pool {
	cfg := Config{Name: "p", Command: driver.Command{Path: "fake"}, Size: size, QueueSize: queue}.WithDefaults(time.Hour)
	return New(cfg, Env{Node: "n", Log: hclog.NewNullLogger()})
}

// live is a worker that takes calls as far as the pool is concerned.
type live struct{ driver.Worker }

func (live) Description() driver.Description { return driver.Description{Slots: 1} }
func (live) Devices() []string               { return nil }
func (live) RSS() uint64                     { return 0 }
func (live) CanRevoke() bool                 { return false }
func (live) Done() <-chan struct{}           { return nil }

func TestSlotThatComesAsItsWaiterLeavesIsPassedOn(t *testing.T) {
	t.Parallel()
	p := quietPool(1, 10)
	m := newMember(p, 0, "w")
	p.sit(m)
	p.markReady(m, live{})
	first, _, err := p.takeOrQueue(Placement{}, &Ticket{pool: p})
	if err != nil || first == nil {
		t.Fatal("the first has to wait")
	}
	_, second, _ := p.takeOrQueue(Placement{}, &Ticket{pool: p})
	_, third, _ := p.takeOrQueue(Placement{}, &Ticket{pool: p})
	p.release(first) // to the second, which leaves in the same moment
	p.release(first) // a second time: nothing
	p.giveUp(second)
	select {
	case g := <-third.granted:
		p.release(g)
	default:
		t.Fatal("the third has no slot, and nobody else has")
	}
	if s := p.Status(); s.Busy != 0 || s.Queued != 0 || p.idle.Len() != 1 {
		t.Errorf("at rest: %+v, %d free", s, p.idle.Len())
	}
}

// BenchmarkTally is what counting costs a call, all of it together.
func BenchmarkTally(b *testing.B) {
	p := quietPool(1, 1)
	g := &Grant{member: newMember(p, 0, "w")}
	epoch := time.Now().Add(-1)
	b.ReportAllocs()
	for b.Loop() {
		arrived := time.Since(epoch)
		p.calls.Arrive(1)
		began := time.Since(epoch)
		g.CountStart(true, began-arrived)
		p.calls.Output(1)
		p.calls.End(arrived, began, time.Since(epoch), nil)
		g.CountRun(began, time.Since(epoch), epoch)
	}
}

// armed is a worker with devices.
type armed struct{ live }

func (armed) Devices() []string { return []string{"0", "3"} }

func TestWorkerTellsItsDevices(t *testing.T) {
	t.Parallel()
	p := quietPool(2, 1)
	for seat, w := range []driver.Worker{armed{}, live{}} {
		m := newMember(p, seat, driver.WorkerID(rune('a'+seat)))
		p.sit(m)
		p.markReady(m, w)
	}
	if list := p.Workers(); !slices.Equal(list[0].Devices, []string{"0", "3"}) || list[1].Devices != nil {
		t.Errorf("%+v", list)
	}
}
