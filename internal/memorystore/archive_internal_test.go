package memorystore

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// pinned begins an export of sessions.
func (r *rig) pinned(ids ...driver.SessionID) checkpoint.Export {
	r.tb.Helper()
	e := r.Export()
	for _, id := range ids {
		must(r.tb, e.Pin(r.tb.Context(), r.registry.row(r.tb, id)))
	}
	return e
}

// written writes an export whose checkpoints can all be read, and closes it.
func written(tb testing.TB, e checkpoint.Export) []byte {
	tb.Helper()
	defer e.Close()
	var archive bytes.Buffer
	if unread, err := e.Write(tb.Context(), &archive); err != nil || len(unread) > 0 {
		tb.Fatal(unread, err)
	}
	return archive.Bytes()
}

// wantArchived imports one checkpoint into a new store, and reads it there.
func wantArchived(tb testing.TB, archive []byte, manifest hash, want ...string) {
	tb.Helper()
	r := newRig(tb)
	imported, err := r.Import(tb.Context(), bytes.NewReader(archive), []hash{manifest})
	must(tb, err)
	r.collectNow()
	r.registry.commit(tb, "restored", imported.Manifests[manifest])
	imported.Release()
	r.collectNow()
	r.wantMemory("restored", want...)
	r.wantFiles(1, len(slices.Compact(slices.Sorted(slices.Values(want)))))
	if imported.Manifests[manifest] == manifest {
		tb.Error("the manifest has its old hash")
	}
}

func TestArchiveHasEachChunkOnceAndOutlastsItsSessions(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	ann, bob := r.save("ann", dict("shared", "ann's", "shared")), r.save("bob", dict("bob's", "shared"))
	r.registry.commit(t, "copy", ann.Manifest)
	e := r.pinned("ann", "bob", "copy")
	for _, id := range []driver.SessionID{"ann", "bob", "copy"} {
		r.registry.close(t, id)
	}
	r.collectNow()
	archive := written(t, e)
	if chunks, manifests := bytes.Count(archive, []byte("shared")), bytes.Count(archive, []byte(manifestMagic)); chunks != 1 || manifests != 2 {
		t.Errorf("the archive has the shared chunk %d times, and %d manifests", chunks, manifests)
	}
	wantArchived(t, archive, ann.Manifest, "shared", "ann's", "shared")
	wantArchived(t, archive, bob.Manifest, "bob's", "shared")
	r.collectNow()
	r.wantFiles(0, 0)
}

func TestExportPinsOnOtherNodesAndStoresNothing(t *testing.T) {
	t.Parallel()
	n, a, b, c := newNetwork(t)
	old := a.save("ann", dict("one", "two"))
	holder, outsider := b, c
	if !slices.Contains(a.registry.row(t, "ann").Nodes, b.ID()) {
		holder, outsider = c, b
	}
	e := outsider.pinned("ann")
	a.registry.close(t, "ann")
	a.collectNow()
	holder.collectNow()
	n.find(a.ID()).setState(Down)
	wantArchived(t, written(t, e), old.Manifest, "one", "two")
	outsider.wantFiles(0, 0)
	for deadline := time.Now().Add(time.Minute); holder.files() != [3]int{}; holder.collectNow() {
		if time.Now().After(deadline) {
			t.Fatal("the pin outlasts the export")
		}
	}
}

func TestPinSaysWhereTheCheckpointIsMissing(t *testing.T) {
	t.Parallel()
	_, a, b, c := newNetwork(t)
	a.save("ann", dict("one"))
	for _, node := range []*testNode{a, b, c} {
		must(t, ignoreMissing(os.Remove(node.pathOf("one"))))
	}
	e := a.Export()
	defer e.Close()
	err := e.Pin(t.Context(), a.registry.row(t, "ann"))
	if errdefs.ReasonOf(err) != errdefs.NotFound || strings.Count(err.Error(), "missing") != 3 {
		t.Error(err)
	}
}

func TestDamagedChunkCostsAnArchiveOnlyItsOwnCheckpoint(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	ann, bob := r.save("ann", dict("bad", "shared")), r.save("bob", dict("shared"))
	r.damage("bad")
	e := r.pinned("ann", "bob")
	defer e.Close()
	var archive bytes.Buffer
	unread, err := e.Write(t.Context(), &archive)
	if err != nil || len(unread) != 1 || unread[ann.Manifest] == nil {
		t.Fatal(unread, err)
	}
	wantArchived(t, archive.Bytes(), bob.Manifest, "shared")
	next := newRig(t)
	imported, err := next.Import(t.Context(), &archive, []hash{ann.Manifest})
	if err != nil || len(imported.Manifests) > 0 {
		t.Fatal(imported.Manifests, err)
	}
	imported.Release()
	next.collectNow()
	next.wantFiles(0, 0)
}

func TestExportEndsWithTheErrorOfItsWriter(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.save("ann", dict("one"))
	e := r.pinned("ann")
	defer e.Close()
	_, closed := io.Pipe()
	must(t, closed.Close())
	if _, err := e.Write(t.Context(), closed); !errors.Is(err, io.ErrClosedPipe) {
		t.Error(err)
	}
}

func TestChangedOrShortenedArchiveIsRefusedAndLeavesNothing(t *testing.T) {
	t.Parallel()
	r, next := newRig(t), newRig(t)
	manifest := r.save("ann", dict("one", "two")).Manifest
	archive := written(t, r.pinned("ann"))
	lastChunk := len(archive) - 2*frameHeadSize - len("two")
	cases := [][]byte{append(slices.Clone(archive), 0), slices.Delete(slices.Clone(archive), lastChunk, len(archive)-frameHeadSize)}
	for i := range archive {
		changed := slices.Clone(archive)
		changed[i] ^= 0x80
		cases = append(cases, archive[:i], changed)
	}
	for i, bad := range cases {
		if _, err := next.Import(t.Context(), bytes.NewReader(bad), []hash{manifest}); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
			t.Fatalf("case %d: %v", i, err)
		}
		next.wantFiles(0, 0)
	}
}

func TestImportWithoutRoomKeepsWhatWasThere(t *testing.T) {
	t.Parallel()
	r, small := newRig(t), newRig(t, func(c *Config) { c.Limit = 4 * blockSize })
	small.save("own", dict("one"))
	wanted := []hash{r.save("ann", dict("one")).Manifest, r.save("bob", dict("two", "three")).Manifest}
	if _, err := small.Import(t.Context(), bytes.NewReader(written(t, r.pinned("ann", "bob"))), wanted); errdefs.ReasonOf(err) != errdefs.DiskFull {
		t.Fatal(err)
	}
	small.wantFiles(1, 1)
	small.wantMemory("own", "one")
}

func FuzzImport(f *testing.F) {
	source := newRig(f)
	manifest := source.save("ann", dict("one", "two")).Manifest
	f.Add(written(f, source.pinned("ann")))
	f.Fuzz(func(t *testing.T, archive []byte) {
		r := newRig(t)
		imported, err := r.Import(t.Context(), bytes.NewReader(archive), []hash{manifest})
		if err == nil {
			if h, isWhole := imported.Manifests[manifest]; isWhole {
				r.registry.commit(t, "ann", h)
				r.wantMemory("ann", "one", "two")
				r.registry.close(t, "ann")
			}
			imported.Release()
			r.collectNow()
		}
		r.wantFiles(0, 0)
	})
}
