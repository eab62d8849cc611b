package sessions

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// sleepers are the sessions of a pool on the nodes "0", "1" and so on.
type sleepers struct {
	checkpoint.Registry

	rows  []checkpoint.Row
	nodes map[string]*shares
	now   time.Time
}

func newSleepers(counts ...int) *sleepers {
	s := &sleepers{nodes: map[string]*shares{}, now: time.Now()}
	for i, count := range counts {
		node := strconv.Itoa(i)
		s.nodes[node] = newShares(s, 2)
		for range count {
			s.rows = append(s.rows, checkpoint.Row{Record: checkpoint.Record{Number: 1}, Session: driver.SessionID(strconv.Itoa(len(s.rows))), Owner: node})
		}
	}
	return s
}

func (s *sleepers) Rows() []checkpoint.Row { return s.rows }

// wake wakes a session, whose move ends with err, and returns the node that was chosen.
func (s *sleepers) wake(i int, err error) string {
	w := wake{row: s.rows[i], at: s.now}
	for _, node := range slices.Sorted(maps.Keys(s.nodes)) {
		if node != w.row.Owner {
			w.nodes = append(w.nodes, driver.Owner{Node: node})
		}
	}
	owner := s.nodes[w.row.Owner]
	to, isChosen := owner.choose(w)
	if !isChosen {
		return ""
	}
	owner.finish(w.row.Session, err)
	if err == nil {
		s.rows[i].Owner = to.Node
	}
	return to.Node
}

func TestWakesEvenTheNodesOutAndThenMoveNothing(t *testing.T) {
	t.Parallel()
	for _, before := range [][]int{{0, 122, 0}, {28, 44, 0}, {101, 21, 0}, {3, 0, 0}, {500, 500, 0, 0, 0}} {
		s := newSleepers(before...)
		counts := map[string]int{}
		for i := range s.rows {
			s.wake(i, nil)
			counts[s.rows[i].Owner]++
		}
		fair := len(s.rows) / len(before)
		if most := slices.Max(slices.Collect(maps.Values(counts))); most > fair+max(minExcess, fair/excessShare) {
			t.Errorf("%v have become %v", before, counts)
		}
		s.now = s.now.Add(keepFor)
		for i := range s.rows {
			if s.wake(i, nil) != "" {
				t.Fatalf("%v have become %v, and a session moves again", before, counts)
			}
		}
	}
}

func TestAnnouncedSessionsStayForAWhileAndAreBounded(t *testing.T) {
	t.Parallel()
	s := newSleepers(20, 0)
	for _, row := range s.rows {
		s.nodes["0"].keep(row.Session, s.now)
	}
	if s.wake(0, nil) != "" || len(s.nodes["0"].keptAt) != 2 {
		t.Errorf("the session is on node %s, and %d are kept", s.rows[0].Owner, len(s.nodes["0"].keptAt))
	}
	s.now = s.now.Add(keepFor)
	if s.wake(0, nil) != "1" {
		t.Error("the session stays for ever")
	}
}

func TestNodeThatDidNotTakeASessionIsAvoidedForAWhile(t *testing.T) {
	t.Parallel()
	s := newSleepers(20, 0, 5)
	got := []string{s.wake(0, context.DeadlineExceeded), s.wake(1, nil)}
	s.now = time.Now().Add(avoidFor)
	got = append(got, s.wake(2, nil))
	if !slices.Equal(got, []string{"1", "2", "1"}) {
		t.Errorf("the nodes %q were chosen", got)
	}
}
