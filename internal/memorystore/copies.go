package memorystore

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// checkWait bounds the question whether a node has a checkpoint.
	checkWait = 3 * time.Second
	// recordWait bounds one write to the registry.
	recordWait = 5 * time.Second
)

// group is a checkpoint with the rows that name it. Copies of a session share one.
type group struct {
	manifest hash
	rows     []*checkpoint.Row
}

func groupRows(rows []checkpoint.Row, isWanted func(*checkpoint.Row) bool) []group {
	var groups []group
	indices := map[hash]int{}
	for i := range rows {
		row := &rows[i]
		if row.Manifest.IsZero() || !isWanted(row) {
			continue
		}
		place, isKnown := indices[row.Manifest]
		if !isKnown {
			place = len(groups)
			indices[row.Manifest] = place
			groups = append(groups, group{manifest: row.Manifest})
		}
		groups[place].rows = append(groups[place].rows, row)
	}
	return groups
}

// nodes returns the nodes that the group's records name, perhaps repeatedly.
func (g group) nodes() (ids []string) {
	for _, row := range g.rows {
		ids = append(ids, row.Nodes...)
	}
	return ids
}

// isNamedBy reports whether a row of a group still names the group's checkpoint.
func (s *Store) isNamedBy(g group) bool {
	return slices.ContainsFunc(g.rows, func(was *checkpoint.Row) bool {
		row, exists := s.cfg.Registry.Row(was.Session)
		return exists && row.Manifest == g.manifest
	})
}

// copies is who has one checkpoint.
type copies struct {
	group

	s       *Store
	view    clusterView
	holders []Member // they have said that they have it
	unsure  []Member // a record names them, and they haven't answered
	lacking []Member // they have said that they lack it

	skipsBroken bool // a call waits, so a node whose last request has failed is asked only for the second copy
}

// survey looks for a checkpoint on this node, and on the nodes that its records name.
func (s *Store) survey(ctx context.Context, g group, view clusterView) *copies {
	c := &copies{group: g, s: s, view: view}
	ids := append([]string{view.self}, g.nodes()...)
	for _, m := range view.present(ids) {
		isComplete, err := s.check(ctx, m, g.manifest)
		switch {
		case isComplete:
			c.holders = append(c.holders, m)
		case err == nil:
			c.lacking = append(c.lacking, m)
		case slices.Contains(ids[1:], m.ID):
			c.unsure = append(c.unsure, m)
		}
	}
	return c
}

func (s *Store) check(ctx context.Context, m Member, h hash) (isComplete bool, err error) {
	if m.ID == s.peers.ID() {
		return s.has(h)
	}
	if m.State == Down {
		return false, errDown()
	}
	ctx, cancel := context.WithTimeout(ctx, checkWait)
	defer cancel()
	conn, err := s.peers.Dial(ctx, m.ID)
	if err != nil {
		return false, err
	}
	response, err := snakepitv1.NewMemoryClient(conn).Check(ctx, &snakepitv1.MemoryCheckRequest{Manifest: h[:]})
	return response.GetComplete(), err
}

// distrustSilent stops counting the nodes that are up and don't answer.
func (c *copies) distrustSilent() {
	c.unsure = slices.DeleteFunc(c.unsure, func(m Member) bool { return m.State == Up })
}

// complete makes copies until there are enough. The first goes to this node, whose workers read it.
func (c *copies) complete(ctx context.Context) error {
	if c.isEnough() {
		return nil
	}
	if !hasNode(c.holders, c.view.self) {
		if err := c.copyHere(ctx); err != nil {
			return err
		}
	}
	for !c.isEnough() {
		if err := c.copyElsewhere(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (c *copies) isEnough() bool { return c.view.isEnough(slices.Concat(c.holders, c.unsure)) }

// isNowhere reports whether no node has the checkpoint: this node and each member that a record names have
// said so, and complete, which has returned copyErr, couldn't put it together from the files of all nodes.
func (c *copies) isNowhere(copyErr error) bool {
	ids := append(c.nodes(), c.view.self)
	mayHaveIt := func(m Member) bool { return slices.Contains(ids, m.ID) && !hasNode(c.lacking, m.ID) }
	return errors.Is(copyErr, errdefs.ErrNotFound) && len(c.holders) == 0 && !slices.ContainsFunc(c.view.members, mayHaveIt)
}

// copyHere fetches what this node lacks. That this node has no room is no error, since other nodes may have.
func (c *copies) copyHere(ctx context.Context) error {
	r, err := c.s.openReader(ctx, c.manifest, c.rows[0].Nodes)
	if err != nil {
		return err
	}
	if r.writer != nil {
		err = r.each(ctx, c.s.lacking(r.m), func([]byte) error { return nil })
	}
	r.close()
	if isComplete, _ := c.s.has(c.manifest); isComplete { // after an error this node doesn't count
		c.add(c.view.self)
	}
	return err
}

// copyElsewhere makes one further copy on another node.
func (c *copies) copyElsewhere(ctx context.Context) error {
	_, others, down := c.s.peers.members()
	targets := c.s.targets(*c.rows[0], slices.Concat(c.holders, c.unsure), c.view)
	targets = slices.DeleteFunc(targets, func(m Member) bool { return !hasNode(others, m.ID) }) // The view may be some seconds old.
	if c.skipsBroken && len(c.holders) >= checkpoint.MinCopies {
		targets = slices.DeleteFunc(targets, c.s.peers.isBroken)
	}
	node, err := c.s.copyTo(ctx, c.manifest, *c.rows[0], targets, down)
	if err == nil {
		c.add(node)
	}
	return err
}

func (c *copies) add(node string) {
	isNode := func(m Member) bool { return m.ID == node }
	c.unsure = slices.DeleteFunc(c.unsure, isNode)
	holder := Member{ID: node} // The registry may not know this node yet.
	if i := slices.IndexFunc(c.view.members, isNode); i >= 0 {
		holder = c.view.members[i]
	}
	c.holders = append(c.holders, holder)
}

// releaseDrained stops counting the copies of drained nodes, once enough other nodes have said that they have theirs.
func (c *copies) releaseDrained() {
	if c.view.releasesDrained(c.holders) {
		c.holders, c.unsure = staying(c.holders), staying(c.unsure)
	}
}

// record writes the nodes into each row that has others. If no node has said that it has the checkpoint,
// the rows go on saying where it was.
func (c *copies) record(ctx context.Context, nodes []Member) error {
	if len(c.holders) == 0 {
		return nil
	}
	ids := idsOf(nodes[:min(len(nodes), checkpoint.MaxNodes)])
	slices.Sort(ids)
	return c.s.recordNodes(ctx, c.group, ids)
}

// recordNodes writes sorted ids into each row of a group that has others.
func (s *Store) recordNodes(ctx context.Context, g group, ids []string) error {
	for _, row := range g.rows {
		if slices.Equal(slices.Sorted(slices.Values(row.Nodes)), ids) {
			continue
		}
		if err := s.setNodes(ctx, row, ids); err != nil {
			return err
		}
		row.Nodes = ids
	}
	return nil
}

func (s *Store) setNodes(ctx context.Context, row *checkpoint.Row, ids []string) error {
	ctx, cancel := context.WithTimeout(ctx, recordWait)
	defer cancel()
	err := s.cfg.Registry.SetNodes(ctx, row.Session, row.Manifest, ids)
	if errors.Is(err, errdefs.ErrConflict) || errors.Is(err, errdefs.ErrNotFound) {
		return nil // The session has ended, or has a newer checkpoint.
	}
	return err
}
