package memorystore

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// wantTrouble looks at the store's room after a time. Without words it wants room.
func (r *rig) wantTrouble(after time.Duration, words ...string) {
	r.tb.Helper()
	r.updateTrouble(time.Now().Add(after))
	if len(words) == 0 {
		must(r.tb, r.Trouble())
	}
	wantWords(r.tb, r.Trouble(), words...)
}

// mebibytes is a dict with a chunk of 1 MiB for each letter.
func mebibytes(letters string) *worker {
	var chunks []string
	for _, letter := range letters {
		chunks = append(chunks, strings.Repeat(string(letter), maxChunkSize))
	}
	return dict(chunks...)
}

func TestStoreHasNoRoomUntilWhatItRefusedFits(t *testing.T) {
	t.Parallel()
	r := newRig(t, func(c *Config) { c.Limit = 4 << 20 })
	r.save("ann", mebibytes("abc"))
	r.wantTrouble(0)
	_, err := r.receive("bob", mebibytes("d"))
	wantReason(t, err, errdefs.DiskFull)
	r.wantTrouble(0, "max_memory_store")
	r.wantTrouble(time.Hour, "max_memory_store")
	r.registry.close(t, "ann")
	r.collectNow()
	r.wantTrouble(0)
	r.wantFiles(0, 0)
}

func TestOversizedCheckpointTakesOnlyANearlyFullStoreOutAndNotForLong(t *testing.T) {
	t.Parallel()
	r := newRig(t, func(c *Config) { c.Limit = 8 << 20 })
	refuse := func() {
		_, err := r.receive("large", mebibytes("123456789"))
		wantReason(t, err, errdefs.DiskFull)
	}
	refuse()
	r.wantTrouble(0)
	r.save("ann", mebibytes("abcdef"))
	refuse()
	r.wantTrouble(0, "max_memory_store")
	r.wantTrouble(refusalCounts)
}

func TestFullDiskIsNoticedWithoutAWrite(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.disk.space = func(string) (int64, int64) { return 0, 1 << 30 }
	r.wantTrouble(0, "0 bytes free")
	r.disk.space = func(string) (int64, int64) { return 1 << 29, 1 << 30 }
	r.wantTrouble(0)
}

func TestFailingFolderHasNoRoomUntilItTakesAWrite(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{"", chunksFolder, manifestsFolder, tempFolder} {
		r := newRig(t)
		r.save("ann", dict("one"))
		path := filepath.Join(r.cfg.Dir, folder)
		must(t, errors.Join(os.Rename(path, path+".away"), os.WriteFile(path, nil, 0o600)))
		_, err := r.receive("ann", dict("two"))
		wantReason(t, err, errdefs.Internal)
		r.wantTrouble(time.Hour, r.cfg.Dir)
		must(t, errors.Join(os.Remove(path), os.Rename(path+".away", path)))
		r.wantTrouble(0)
		r.wantFiles(1, 1)
	}
}

func (r *rig) relay(id driver.SessionID, w *worker, to string) (checkpoint.Stored, error) {
	u := r.upload(id, w.save)
	u.To = to
	return r.Receive(r.tb.Context(), u)
}

func TestCheckpointPassesAStoreThatRefusesWrites(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*testNode){
		"limit":     func(a *testNode) { a.cfg.Limit = 1 },
		"no folder": func(a *testNode) { must(a.tb, os.WriteFile(a.cfg.Dir, nil, 0o600)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, a, b, c := newNetwork(t)
			spoil(a)
			for _, chunks := range [][]string{nil, {"one", "two", "one"}, {"one", "three", "two"}} {
				stored, err := a.relay("ann", dict(chunks...), "c")
				must(t, err)
				nodes, err := a.ReplicateFrom(t.Context(), "c", stored.Manifest, n.registry.row(t, "ann"))
				must(t, err)
				n.registry.commit(t, "ann", stored.Manifest, nodes...)
				n.wantNodes("ann", "b", "c")
				if !b.Has(stored.Manifest) || !c.Has(stored.Manifest) {
					t.Fatal("a recorded node lacks the checkpoint")
				}
				c.wantMemory("ann", chunks...)
			}
			a.wantFiles(0, 0)
		})
	}
}

func TestRelayRefusesAStolenHashAndNamesAFullNode(t *testing.T) {
	t.Parallel()
	_, a, _, c := newNetwork(t)
	c.cfg.Limit = 1
	a.save("ann", dict("secret"))
	thief := dict("secret")
	thief.chunks = []string{"guess!"}
	_, err := a.relay("eve", thief, "b")
	wantReason(t, err, errdefs.Protocol, "another hash")
	_, err = a.relay("bob", dict("one"), "c")
	wantReason(t, err, errdefs.DiskFull, "node c")
}
