package memorystore

import (
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/checkpointtest"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// patch changes the checkpoint of the session "s".
func (r *rig) patch(change checkpoint.Patch) checkpoint.Row {
	r.tb.Helper()
	const id = "s"
	row := r.registry.row(r.tb, id)
	next := checkpoint.Record{Number: row.Number + 1, Size: change.Size()}
	must(r.tb, r.registry.PatchMemory(r.tb.Context(), id, row.Epoch, row.Version(), change, next))
	return r.registry.row(r.tb, id)
}

func (r *rig) fold(row checkpoint.Row) (checkpoint.Stored, error) {
	return r.Fold(r.tb.Context(), row, checkpoint.Origin{Session: row.Session, Epoch: row.Epoch, Number: row.Number + 1}, 4<<30)
}

func (r *rig) wantBytes(id driver.SessionID, want string) {
	r.tb.Helper()
	chunks, err := r.read(id)
	if got := strings.Join(chunks, ""); err != nil || got != want {
		r.tb.Fatalf("session %s has %d bytes, %v; want %d other ones", id, len(got), err, len(want))
	}
}

func TestPatchedCheckpointIsReadAndFoldedWhole(t *testing.T) {
	t.Parallel()
	dice, r := rand.New(rand.NewPCG(3, 4)), newRig(t).withJournal()
	large := strings.Repeat("0123456789ABCDEF", maxChunkSize/16)
	chunks := []string{"pickle", large, large, "x", large[1:], strings.Repeat("tail", 50)}
	r.save("s", dict(chunks...))
	want := strings.Join(chunks, "")
	for range 25 {
		var change checkpoint.Patch
		change, want = checkpointtest.RandomPatch(dice, want)
		row := r.patch(change)
		r.wantBytes("s", want)
		if dice.IntN(3) == 0 {
			stored, err := r.fold(row)
			must(t, err)
			r.registry.commit(t, "s", stored.Manifest)
			r.collectNow()
			r.wantBytes("s", want)
		}
	}
}

func TestFoldWritesOnlyTheChunksThatThePatchTouches(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.save("s", dict("array one", "array two", "history"))
	stored, err := r.fold(r.patch(checkpointtest.Appending(25, ", more")))
	must(t, err)
	if stored.Written != int64(len(", more")) || stored.Size != int64(len("layout")+31) {
		t.Errorf("the fold gives %+v", stored)
	}
	r.wantFiles(2, 4)
}

func TestPatchBeyondItsCheckpointIsAnError(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.save("s", dict("short"))
	row := r.patch(checkpointtest.Appending(6, "more"))
	_, readErr := r.read("s")
	if _, err := r.fold(row); err == nil || readErr == nil {
		t.Errorf("a fold gives %v, and a read %v", err, readErr)
	}
	row.Patch = checkpointtest.Appending(5, "more")
	_, err := r.Fold(t.Context(), row, checkpoint.Origin{Session: "s"}, 10)
	wantReason(t, err, errdefs.PayloadTooLarge)
}

func TestNodeWithoutTheFilesReadsAndFoldsAPatchedCheckpoint(t *testing.T) {
	t.Parallel()
	n, a, _, c := newNetwork(t)
	a.save("s", dict("one", "two"))
	n.wantNodes("s", "a", "b")
	row := a.patch(checkpointtest.Appending(5, "!"))
	if !a.MayPatch(row) || c.MayPatch(row) {
		t.Errorf("the node with the files may patch: %t, and the one without: %t", a.MayPatch(row), c.MayPatch(row))
	}
	stored, err := c.fold(row)
	must(t, err)
	c.wantBytes("s", "onetw!")
	if !c.Has(stored.Manifest) {
		t.Error("the folded checkpoint lacks files")
	}
}

func TestPatchNeedsWhatANewCheckpointWouldGet(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(a, b *testNode, row *checkpoint.Row){
		"a second live copy": func(_, b *testNode, _ *checkpoint.Row) { b.setState(Down) },
		"room on the disk": func(a, _ *testNode, _ *checkpoint.Row) {
			a.disk.space = func(string) (free, size int64) { return maxReserve, 1 << 40 }
		},
		"room below the limit": func(a, _ *testNode, _ *checkpoint.Row) { a.cfg.Limit = a.Usage().Bytes },
		"all files": func(a, _ *testNode, row *checkpoint.Row) {
			must(t, os.Remove(a.pathOf("small")))
			a.Has(row.Manifest)
		},
		"the room of a large value that is gone": func(_, _ *testNode, row *checkpoint.Row) { row.Size = 10 },
	} {
		_, a, b, _ := newNetwork(t)
		a.save("s", dict("small", strings.Repeat("x", 2*maxDeadBytes)))
		row := a.patch(checkpointtest.Appending(5+2*maxDeadBytes, "more"))
		mayBefore := a.MayPatch(row)
		spoil(a, b, &row)
		if !mayBefore || a.MayPatch(row) {
			t.Errorf("with %s: %t, and without: %t", name, mayBefore, a.MayPatch(row))
		}
	}
}
