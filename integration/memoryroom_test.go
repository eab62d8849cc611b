//go:build integration

package integration_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestSessionMovesOnlyToANodeWithRoomForItsMemory(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter := p.adapter(t, "diary.py")
	var nodes []*member
	for i, room := range []string{"1GiB", "2MiB", "1GiB"} {
		at := seat{address: program.FreeAddress(t), machine: fmt.Sprint("m", i), adapter: adapter, more: knobs("session_durability=async", "checkpoint_interval=1ms", "max_memory_store="+room, fmt.Sprint("node=n", i+1))}
		nodes = append(nodes, p.memberOn(t, fmt.Sprint("n", i+1), at, nodes[:min(i, 1)]...))
	}
	p.awaitThreeVoters(t)
	move := func(d diarist, to int) error {
		_, err := d.client.MoveSession(t.Context(), d.session, nodes[to].ID)
		return err
	}
	large := []string{"ann", "bob", "cy"}
	for _, id := range large {
		d := diaristOn(t, nodes[0], id)
		d.add(1)
		if err := move(d, 0); err != nil {
			t.Fatal(err)
		}
		d.do("fill", map[string]any{"size": 4 << 20})
	}

	ann := diaristOn(t, nodes[2], "ann")
	refusal := errdefs.Of(move(ann, 1))
	if refusal == nil || refusal.Reason != errdefs.DiskFull || !strings.Contains(refusal.Message, "node n2") || !strings.Contains(refusal.Hint, "max_memory_store") {
		t.Fatalf("the move to a full node: %v", refusal)
	}
	ann.want(1)

	small := diaristOn(t, nodes[2], "small")
	small.add(1)
	if err := move(small, 1); err != nil {
		t.Fatal(err)
	}
	small.do("fill", map[string]any{"size": 4 << 20})
	eventually(t, "a session that has outgrown its node stays", func() bool { return !small.isOn(nodes[1]) })
	small.want(1)

	nodes[0].stop(t, syscall.SIGTERM)
	for _, id := range large {
		d := diaristOn(t, nodes[2], id)
		d.want(1)
		details, err := d.client.SessionDetails(t.Context(), id)
		if err != nil || details.GetStatus().GetNode() != nodes[2].ID {
			t.Errorf("session %s is on %q after the drain, %v", id, details.GetStatus().GetNode(), err)
		}
	}
}

func (d diarist) moveTo(node *member) {
	d.t.Helper()
	if _, err := d.client.MoveSession(d.t.Context(), d.session, node.ID); err != nil {
		d.t.Fatal(err)
	}
}

func (d diarist) isOn(node *member) bool {
	d.t.Helper()
	details, err := d.client.SessionDetails(d.t.Context(), d.session)
	if err != nil && errdefs.ReasonOf(err) != errdefs.SessionNotFound { // A node hears a moment later of a session that another has opened.
		d.t.Fatal(err)
	}
	return details.GetStatus().GetNode() == node.ID
}

func (p *place) awaitFullStores(t *testing.T, count int) {
	t.Helper()
	eventually(t, fmt.Sprint("the status doesn't tell of ", count, " full stores"), func() bool {
		return strings.Count(p.run(t, "cluster", "status", "-o", "json", "--data-dir", filepath.Join(p.dir, "n1")).stdout, `"store_full"`) == count
	})
}

// failWrites lets a node's store refuse all writes, also those of root, until mend is called.
func (p *place) failWrites(t *testing.T, node string) (mend func() error) {
	t.Helper()
	temp := filepath.Join(p.dir, node, "memory", "tmp")
	if err := errors.Join(os.RemoveAll(temp), os.WriteFile(temp, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	return func() error { return os.Remove(temp) }
}

func TestNodeWhoseStoreFailsPassesSessionsOnAndLosesNoCall(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, durability := range []string{"sync", "async"} {
		t.Run(durability, func(t *testing.T) {
			t.Parallel()
			newPlace(t).outlastStore(t, durability)
		})
	}
}

// outlastStore uses a cluster in which the store of n3 fails twice.
func (p *place) outlastStore(t *testing.T, durability string) {
	t.Helper()
	nodes := p.diaryCluster(t, "session_durability="+durability, "checkpoint_interval=1ms", "timing=wan")
	full := nodes[2]
	addUnstored := func(d diarist) {
		d.add(2)
		d.do("fill", map[string]any{"size": 100 << 10}) // A smaller change of a sync memory needs no file.
		p.awaitFullStores(t, 1)
	}
	openOnFull := func(id string) diarist {
		diaristOn(t, full, id).add(1)
		eventually(t, "there is no checkpoint", func() bool {
			return strings.Contains(p.must(t, "sessions", "show", id, "--host", full.Address), "2, on ")
		})
		d := diaristOn(t, nodes[0], id)
		if !d.isOn(full) {
			t.Fatal("a node with room passes a session on")
		}
		return d
	}
	ann := openOnFull("ann")
	mend := p.failWrites(t, "n3")
	addUnstored(ann)
	eventually(t, "the session stays on a node without room", func() bool { return !ann.isOn(full) })
	ann.want(1, 2)
	for i := range 12 {
		d := diaristOn(t, full, fmt.Sprint("new", i))
		if i%2 == 0 {
			d.options = []snakepit.CallOption{snakepit.CallID(d.session)}
		}
		d.add(1)
	}
	for _, node := range nodes[:2] {
		eventually(t, "a node plans moves to the full node", func() bool {
			return strings.Contains(p.run(t, "cluster", "rebalance", "--dry-run", "-o", "json", "--host", node.Address).stdout, "no room")
		})
	}
	for i := range 12 { // A key chooses among all nodes, wherever its call arrives.
		d := diaristOn(t, nodes[i%2], fmt.Sprint("keyed", i))
		d.options = []snakepit.CallOption{snakepit.CallID(d.session)}
		d.add(1)
	}
	p.run(t, "cluster", "rebalance", "--host", nodes[0].Address)
	for _, n := range p.clusterOn(t, "n1").Nodes {
		if n.ID == full.ID && n.Sessions > 0 {
			t.Errorf("the full node has %d sessions", n.Sessions)
		}
	}

	if err := mend(); err != nil {
		t.Fatal(err)
	}
	p.awaitFullStores(t, 0)
	bob := openOnFull("bob")
	p.failWrites(t, "n3")
	addUnstored(bob)
	full.stop(t, syscall.SIGTERM)
	bob.want(1, 2)
}

func TestSessionsOpenAndFailOverWhileNoNodeHasRoom(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	nodes := p.diaryCluster(t, "max_memory_store=1KiB", "session_durability=async", "checkpoint_interval=1ms")
	for _, node := range nodes {
		diaristOn(t, node, node.ID).add(1)
	}
	p.awaitFullStores(t, 3)
	eventually(t, "another node shows no trouble", func() bool {
		return strings.Count(p.must(t, "sessions", "--data-dir", filepath.Join(p.dir, "n3")), "checkpoints fail") == len(nodes)
	})
	opened := 0
	eventually(t, "no session opens where it arrives", func() bool {
		opened++
		d := diaristOn(t, nodes[2], fmt.Sprint("s", opened))
		d.add(1)
		return d.isOn(nodes[2])
	})
	nodes[2].stop(t, syscall.SIGKILL)
	d := diaristOn(t, nodes[0], fmt.Sprint("s", opened))
	eventually(t, "the session has no new owner", func() bool { return d.try("read", nil) == nil })
}
