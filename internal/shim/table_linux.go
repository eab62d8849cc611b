package shim

import (
	"os"
	"slices"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// processTable is one reading of the process table, with the worker that each process descends
// from.
type processTable struct {
	shim   *shim
	tree   proc.Tree
	strays map[*child][]proc.Stat
}

// readTable reads the process table. A process that was once seen below a worker stays
// assigned to it: when its parents have ended, it may carry no other sign of the worker.
func (s *shim) readTable() (*processTable, error) {
	all, err := consistentTable()
	if err != nil {
		return nil, err
	}
	t := &processTable{shim: s, tree: proc.NewTree(all), strays: map[*child][]proc.Stat{}}
	for _, p := range t.tree[os.Getpid()] {
		t.assignStray(p)
	}
	kin := map[proc.ID]*child{}
	for _, c := range s.byPID {
		for _, p := range t.below(c) {
			kin[p.ID] = c
		}
	}
	s.descendants = kin
	return t, nil
}

// assignStray finds the worker that a stray descends from. The environment of a process that
// is just ending can't be read. Then its children decide, which will be strays next.
func (t *processTable) assignStray(p proc.Stat) {
	if t.shim.byPID[p.PID] != nil {
		return
	}
	if c := t.shim.ownerOf(p); c != nil {
		t.strays[c] = append(t.strays[c], p)
		return
	}
	for _, below := range t.tree.Below(p.PID) {
		if c := t.shim.ownerOf(below); c != nil {
			t.strays[c] = append(t.strays[c], below)
		}
	}
}

// consistentTable reads the process table until every process in it has its parent there too, because a
// process without its parent can't be traced to a worker. It gives up after a few readings, since a
// busy system may never be still.
func consistentTable() (all []proc.Stat, err error) {
	const tries = 4
	for range tries {
		all, err = proc.All()
		if err != nil || !missesParent(all) {
			break
		}
	}
	return all, err
}

func missesParent(all []proc.Stat) bool {
	there := make(map[int]bool, len(all))
	for _, p := range all {
		there[p.PID] = true
	}
	return slices.ContainsFunc(all, func(p proc.Stat) bool { return p.PPID != 0 && !there[p.PPID] })
}

// ownerOf finds the worker that a stray descends from. A stray is a child of the shim that
// leads no worker. It's recognized by the worker that it was seen below, by its session, or by
// its token.
func (s *shim) ownerOf(p proc.Stat) *child {
	if c := s.descendants[p.ID]; c != nil && c.exit == nil {
		return c
	}
	if c := s.byPID[p.Session]; c != nil {
		return c
	}
	token := proc.Getenv(p.PID, tokenVariable)
	for _, c := range s.byPID {
		if token != "" && c.token == token {
			return c
		}
	}
	return nil
}

// below lists the processes below a worker, parents first, and then the processes that have left its
// tree.
func (t *processTable) below(c *child) []proc.Stat {
	below := t.tree.Below(c.pid)
	for _, p := range t.strays[c] {
		below = append(below, p)
		below = append(below, t.tree.Below(p.PID)...)
	}
	return below
}
