package memorystore

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// settle loads the index, waits for the reads that still have pins, and collects.
func (r *rig) settle() {
	r.tb.Helper()
	must(r.tb, r.load(r.tb.Context()))
	await(func() bool { return len(r.reads) == 0 })
	r.collectNow()
}

func TestCheckpointStaysWhileAnyRowNamesIt(t *testing.T) {
	r := newRig(t)
	r.save("ann", dict("a", "b"))
	_, err := r.registry.CopySession(t.Context(), "ann", r.registry.row(t, "ann").Epoch, "copy")
	must(t, err)
	r.save("ann", dict("a", "c"))
	r.collectNow()
	r.wantFiles(2, 3)
	r.registry.close(t, "ann")
	r.collectNow()
	r.wantFiles(1, 2)
	r.wantMemory("copy", "a", "b")
	r.registry.close(t, "copy")
	r.settle()
	r.wantFiles(0, 0)
}

func TestCheckpointStaysWhileItsOriginCanBeWritten(t *testing.T) {
	ends := map[string]func(*testing.T, *rig){
		"the session ends":    func(t *testing.T, r *rig) { t.Helper(); r.registry.close(t, "ann") },
		"its number is taken": func(t *testing.T, r *rig) { t.Helper(); r.registry.commit(t, "ann", hash{}) },
		"its epoch ends": func(t *testing.T, r *rig) {
			t.Helper()
			_, err := r.registry.local.BindSession(t.Context(), "ann", "w2", r.registry.row(t, "ann").Epoch)
			must(t, err)
		},
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			_, err := r.receive("ann", dict("a"))
			must(t, err)
			r = r.restart()
			r.settle()
			r.wantFiles(1, 1)
			end(t, r)
			r.collectNow()
			r.wantFiles(0, 0)
		})
	}
}

func TestNothingIsRemovedWithoutAMajority(t *testing.T) {
	r := newRig(t)
	r.save("ann", dict("a"))
	r.registry.close(t, "ann")
	r.registry.consistent = func() error { return errors.New("no majority") }
	r.collectNow()
	r.wantFiles(1, 1)
}

// The node's view is behind: it doesn't know the session yet. The commit then comes after each read in turn.
func TestCommitDuringACollectionKeepsItsCheckpoint(t *testing.T) {
	for commitAfter := range 3 {
		r := newRig(t)
		stored, err := r.receive("ann", dict("a"))
		must(t, err)
		current, reads := r.registry.Registry, 0
		r.registry.Registry = newRegistry().Registry
		step := func() {
			if reads == commitAfter {
				r.registry.commit(t, "ann", stored.Manifest)
			}
			reads++
		}
		r.registry.consistent = func() error {
			r.registry.Registry, r.registry.afterRead = current, step
			step()
			return nil
		}
		r.collectNow()
		if reads != 3 {
			t.Fatalf("%d reads", reads)
		}
		r.wantFiles(1, 1)
	}
}

func TestCheckpointStaysWhileItIsReadOrWritten(t *testing.T) {
	r := newRig(t)
	reader, err := r.openReader(t.Context(), r.save("ann", dict("a", "b")).Manifest, nil)
	must(t, err)
	w := dict("a", "c")
	w.between = func() {
		r.registry.close(t, "ann")
		r.collectNow()
		if got := r.files(); got[0] != 1 || got[1] != 2 {
			t.Errorf("during the read: %v", got)
		}
		reader.close()
		r.collectNow()
	}
	stored, err := r.receive("ann", w)
	must(t, err)
	r.registry.commit(t, "bob", stored.Manifest)
	r.wantFiles(1, 2)
	r.wantMemory("bob", "a", "c")
}

func TestDiscardRemovesOnlyWhatNoRowNames(t *testing.T) {
	r := newRig(t)
	named := r.save("ann", dict("a"))
	unnamed, err := r.receive("ann", dict("a", "b"))
	must(t, err)
	r.Discard(unnamed.Manifest)
	r.Discard(named.Manifest)
	r.wantFiles(1, 1)
}

func TestKillAtAnyPointOfAWriteLeavesNothingBehind(t *testing.T) {
	r := newRig(t)
	r.save("ann", dict("a", "b"))
	for r.helpers.tryTake() { // Without helpers the folder stands still while it's copied.
		continue
	}
	var killed []string
	r.disk.fsync = func(*os.File) error {
		killed = append(killed, filepath.Join(t.TempDir(), "memory"))
		return os.CopyFS(killed[len(killed)-1], os.DirFS(r.cfg.Dir))
	}
	_, err := r.receive("ann", dict("a", "c", "d"))
	must(t, err)
	r.registry.commit(t, "ann", r.registry.row(t, "ann").Manifest) // The next host goes on from the last record.
	if len(killed) != 5 {
		t.Fatalf("%d points", len(killed))
	}
	for _, dir := range killed {
		next := makeRig(t, r.registry, dir)
		next.serveOnly()
		must(t, next.open())
		next.settle()
		next.wantFiles(1, 2)
		next.wantMemory("ann", "a", "b")
	}
}

func TestKillDuringACollectionLeavesNothingBehind(t *testing.T) {
	r := newRig(t)
	stored := r.save("ann", dict("a", "b"))
	r.registry.close(t, "ann")
	must(t, errors.Join(os.Remove(r.disk.manifestPath(stored.Manifest)), os.Remove(r.pathOf("a"))))
	r = r.restart()
	r.settle()
	r.wantFiles(0, 0)
}

func TestUnreadManifestKeepsAllEarlierChunks(t *testing.T) {
	r := newRig(t)
	path := r.disk.manifestPath(r.save("ann", dict("a", "shared")).Manifest)
	r.save("bob", dict("shared"))
	aside := filepath.Join(t.TempDir(), "manifest")
	must(t, errors.Join(os.Rename(path, aside), os.Mkdir(path, 0o700))) // Reading a folder fails, also for root.
	r = r.restart()
	if r.load(t.Context()) == nil {
		t.Fatal("the read error isn't reported")
	}
	r.save("bob", dict("new"))
	r.registry.close(t, "bob")
	r.collectNow()
	r.wantFiles(1, 2)
	must(t, errors.Join(os.Remove(path), os.Rename(aside, path)))
	r.settle()
	r.wantMemory("ann", "a", "shared")
}

func TestDamagedManifestIsAnErrorUntilItsSessionEnds(t *testing.T) {
	r := newRig(t)
	stored := r.save("ann", dict("a"))
	must(t, os.WriteFile(r.disk.manifestPath(stored.Manifest), []byte("?"), 0o600))
	r = r.restart()
	r.settle()
	_, err := r.read("ann")
	wantWords(t, err, "manifest "+stored.Manifest.String(), "damaged")
	r.registry.close(t, "ann")
	r.settle()
	r.wantFiles(0, 0)
}

func TestStoreHasExactlyWhatItsSessionsNeed(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 2))
	r, model := newRig(t), map[driver.SessionID][]string{}
	pick := func() driver.SessionID { return driver.SessionID(fmt.Sprint("s", dice.IntN(5))) }
	for range 300 {
		id, other := pick(), pick()
		switch step := dice.IntN(10); {
		case step < 5 || model[id] == nil:
			model[id] = []string{fmt.Sprint(dice.IntN(9)), fmt.Sprint(dice.IntN(9))}
			r.save(id, dict(model[id]...))
		case step < 7:
			r.registry.close(t, id)
			delete(model, id)
		case step < 9 && model[other] == nil:
			_, err := r.registry.CopySession(t.Context(), id, r.registry.row(t, id).Epoch, other)
			must(t, err)
			model[other] = model[id]
		default:
			r = r.restart()
			r.wantMemory(id, model[id]...) // before the index is loaded
		}
		r.settle()
		chunks := map[string]bool{}
		for id, want := range model {
			r.wantMemory(id, want...)
			chunks[want[0]], chunks[want[1]] = true, true
		}
		manifests := len(groupRows(r.registry.Rows(), func(*checkpoint.Row) bool { return true }))
		r.wantFiles(manifests, len(chunks))
		if got := r.Usage().Bytes; got != int64(manifests+len(chunks))*blockSize {
			t.Fatalf("%d bytes for %d manifests and %d chunks", got, manifests, len(chunks))
		}
	}
}

func TestWriteToAFullStoreDoesNotWaitForTheEndOfACollection(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	old := r.save("old", dict("old"))
	r.registry.close(t, "old")
	r.cfg.Limit = r.Usage().Bytes
	must(t, r.collecting.take(t.Context())) // This stands for a long collection, which has removed the first checkpoint.
	defer r.collecting.release()
	w := dict("new")
	saved := make(chan error, 1)
	go func() {
		_, err := r.receive("new", w)
		saved <- err
	}()
	await(func() bool { return len(r.uploads) > 0 })
	must(t, r.index.removeManifests(old.Manifest))
	must(t, r.sweep(t.Context()))
	must(t, <-saved)
}
