package memorystore

import (
	"iter"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// A census of more than manySessions serves again for censusReuse, while the members stay as they are.
// So callers that ask for the status without a pause can't keep a node with many sessions counting.
const (
	manySessions = 1000
	censusReuse  = time.Second
)

// census is a result of Census.
type census struct {
	counts  checkpoint.Census
	byNode  map[string]int
	members []Member
	expires time.Time
}

// Census counts all sessions of the registry by their live copies, and says for how many sessions each node keeps a
// live copy. It believes the records, except about this node's own copies. It asks no other node, and reads only doubtful manifests.
// The caller must not change byNode.
func (s *Store) Census() (counts checkpoint.Census, byNode map[string]int) {
	view, began := s.view(), time.Now()
	if last := s.lastCensus.Load(); last != nil && began.Before(last.expires) && slices.Equal(last.members, view.members) {
		return last.counts, last.byNode
	}
	counts, byNode = s.count(view)
	if counts.Sessions > manySessions {
		s.lastCensus.Store(&census{counts, byNode, view.members, time.Now().Add(censusReuse)})
	}
	return counts, byNode
}

func (s *Store) count(view clusterView) (c checkpoint.Census, byNode map[string]int) {
	c.Wanted, byNode = view.wanted(), map[string]int{}
	rows := s.cfg.Registry.Rows()
	for i := range rows {
		if rows[i].IsUnsaved() {
			c.Unsaved++
		}
		if rows[i].IsUnloadable() {
			c.Unloadable++
		}
	}
	for live := range s.liveCopies(rows, view) {
		c.Sessions++
		if c.Sessions == 1 || len(live) < c.Fewest {
			c.Fewest = len(live)
		}
		switch {
		case len(live) == 0:
			c.Missing++
		case len(live) < c.Wanted:
			c.Short++
		}
		if len(places(live, zoneOf)) < 2 {
			c.InOneZone++
		}
		for _, m := range live {
			byNode[m.ID]++
		}
	}
	return c, byNode
}

// liveCopies yields, for each session with a checkpoint, the nodes that have the checkpoint and aren't down.
func (s *Store) liveCopies(rows []checkpoint.Row, view clusterView) iter.Seq[[]Member] {
	return func(yield func([]Member) bool) {
		for _, row := range rows {
			if row.Manifest.IsZero() {
				continue
			}
			live := slices.DeleteFunc(view.live(view.recorded(&row)), func(m Member) bool { return m.ID == view.self && s.hasLost(&row) })
			if !yield(live) {
				return
			}
		}
	}
}

// recorded returns the nodes that have a row's checkpoint according to its record. A host without other nodes records
// none, and may have been a node before.
func (v clusterView) recorded(row *checkpoint.Row) []string {
	switch {
	case isRecordedAsLost(row):
		return nil
	case len(v.members) == 1:
		return idsOf(v.members)
	case len(row.Nodes) == 0:
		return []string{row.Owner}
	}
	return row.Nodes
}

// hasLost reports whether this node is known to lack a row's checkpoint, or to have it damaged.
func (s *Store) hasLost(row *checkpoint.Row) bool {
	isLoading := isClosed(s.opened) && !isClosed(s.loaded)
	if (isLoading && !s.isNewcomer.Load()) || s.index.isSound(row.Manifest) || s.Has(row.Manifest) {
		return false
	}
	return s.isNamedBy(group{row.Manifest, []*checkpoint.Row{row}}) // Otherwise a newer checkpoint has just replaced it.
}
