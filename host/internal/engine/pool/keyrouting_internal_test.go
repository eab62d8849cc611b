package pool

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/snakepit-go/snakepit/host/internal/engine/callkeys"
	"github.com/snakepit-go/snakepit/internal/driver"
)

func keyedTicket(p *Pool, key int, r driver.Request) *Ticket {
	t := NewTicket(p, "", r, nil)
	t.keyed = &keyedCall{ticket: t, keys: []callkeys.Key{{ID: callkeys.ID(key), Resource: "model", Keep: 2}}, chooses: true}
	t.keyed.place.Value = t.keyed
	return t
}

func TestPoolRemembersNoMoreKeysThanItsWorkersKeep(t *testing.T) {
	t.Parallel()
	m := &keyModel{p: quietPool(3, 10)}
	for range 3 {
		m.start(1)
	}
	for key := range 10_000 {
		g, _, err := m.p.takeOrQueue(Placement{}, keyedTicket(m.p, key, driver.Request{Tool: strconv.Itoa(key)}))
		if err != nil {
			t.Fatal(err)
		}
		g.took = time.Duration(key%3) * time.Second
		g.Release()
	}
	if k := m.p.keys; len(k.copies) != 6 || len(k.runs)+len(k.loads) != 0 {
		t.Errorf("%d keys, %d tools and %d resources are known", len(k.copies), len(k.runs), len(k.loads))
	}
}

// TestOnlyACallThatAwaitsItsKeyWaitsBesideAFreeWorker drives a pool through calls, their ends, time and deaths.
func TestOnlyACallThatAwaitsItsKeyWaitsBesideAFreeWorker(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		rapid.SyncTest(rt, func(rt *rapid.T) {
			m := &keyModel{p: quietPool(3, 6)}
			for range 3 {
				m.start(rapid.IntRange(1, 2).Draw(rt, "slots"))
			}
			rt.Repeat(map[string]func(*rapid.T){
				"call": m.call, "call2": m.call, "release": m.release, "abandon": m.abandon, "replace": m.replace, "sleep": m.sleep, "": m.check,
			})
			for len(m.grants) > 0 {
				m.release(rt)
				m.check(rt)
			}
			time.Sleep(time.Minute)
			synctest.Wait()
			m.check(rt)
			if len(m.waiters) > 0 || m.p.hasKeyedWaiters() {
				rt.Fatalf("%d calls still wait", len(m.waiters))
			}
		})
	})
}

type keyModel struct {
	p       *Pool
	started int
	members []*Member
	grants  []*Grant
	waiters []*waiter
}

func (m *keyModel) start(slots int) {
	m.started++
	member := newMember(m.p, m.started, driver.WorkerID(strconv.Itoa(m.started)))
	m.p.markReady(member, &mortal{slots: slots})
	m.members = append(m.members, member)
}

func (m *keyModel) call(rt *rapid.T) {
	r := driver.Request{
		Caller:   rapid.SampledFrom([]string{"a", "b"}).Draw(rt, "caller"),
		Priority: driver.Priority(rapid.IntRange(0, 1).Draw(rt, "priority")),
	}
	t := NewTicket(m.p, "", r, nil)
	if key := rapid.IntRange(0, 7).Draw(rt, "key"); key < 7 {
		t = keyedTicket(m.p, key, r)
	}
	wasFree := m.p.freeWorker(false) != nil
	switch g, w, err := m.p.takeOrQueue(Placement{}, t); {
	case g != nil:
		m.grants = append(m.grants, g)
	case w != nil:
		m.waiters = append(m.waiters, w)
	case wasFree:
		rt.Fatalf("a worker was free: %v", err)
	}
}

func (m *keyModel) release(rt *rapid.T) {
	if len(m.grants) == 0 {
		rt.Skip()
	}
	i := rapid.IntRange(0, len(m.grants)-1).Draw(rt, "grant")
	m.grants[i].took = time.Duration(rapid.IntRange(0, 2).Draw(rt, "took")) * time.Second
	m.grants[i].Release()
	m.grants = slices.Delete(m.grants, i, i+1)
}

func (m *keyModel) abandon(rt *rapid.T) {
	if len(m.waiters) == 0 {
		rt.Skip()
	}
	i := rapid.IntRange(0, len(m.waiters)-1).Draw(rt, "waiter")
	m.p.giveUp(m.waiters[i])
	m.waiters[i].ticket.drop()
	m.waiters = slices.Delete(m.waiters, i, i+1)
}

func (m *keyModel) replace(rt *rapid.T) {
	m.p.markDead(m.members[0])
	m.members = m.members[1:]
	m.check(rt)
	m.start(1)
}

func (m *keyModel) sleep(*rapid.T) {
	time.Sleep(200 * time.Millisecond)
	synctest.Wait()
}

func (m *keyModel) check(rt *rapid.T) {
	m.p.mu.Lock() // A call's patience ends in another goroutine.
	defer m.p.mu.Unlock()
	m.waiters = slices.DeleteFunc(m.waiters, func(w *waiter) bool {
		if len(w.granted) == 0 {
			return false
		}
		if g := <-w.granted; g != nil {
			m.grants = append(m.grants, g)
		}
		return true
	})
	for _, member := range m.members {
		if !member.available() {
			continue
		}
		for _, w := range m.waiters {
			if c := w.ticket.keyed; c == nil || c.awaits == nil || c.awaits == member || c.awaits.gone() {
				rt.Fatalf("a call waits although worker %s is free", member.id)
			}
		}
	}
}
