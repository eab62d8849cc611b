//go:build integration

package integration_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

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
		at := seat{address: program.FreeAddress(t), machine: fmt.Sprint("m", i), adapter: adapter, more: knobs("checkpoint_interval=1ms", "max_memory_store="+room, fmt.Sprint("node=n", i+1))}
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
	isFailing := func() bool {
		return strings.Contains(p.must(t, "sessions", "--data-dir", filepath.Join(p.dir, "n3")), "checkpoints fail")
	}
	small.do("fill", map[string]any{"size": 4 << 20})
	eventually(t, "another node shows no trouble", isFailing)
	small.do("fill", map[string]any{"size": 1})
	eventually(t, "the trouble stays", func() bool { return !isFailing() })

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
