package memorystore

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestCheckpointComesBackAsItWasSent(t *testing.T) {
	r := newRig(t)
	large := strings.Repeat("x", maxChunkSize)
	w := dict("a", large, "a", "bb")
	w.leftOut, _ = msgpack.Marshal([][]string{{"lock", "can't be pickled"}})
	stored := r.save("ann", w)
	w.wantAsked(t, "a", large, "bb")
	if stored.Size != int64(len(w.layout)+maxChunkSize+4) || stored.Written != maxChunkSize+3 ||
		!slices.Equal(stored.LeftOut, []checkpoint.LeftOut{{Key: "lock", Reason: "can't be pickled"}}) {
		t.Errorf("stored %+v", stored)
	}
	r.wantMemory("ann", "a", large, "a", "bb")
	r.restart().wantMemory("ann", "a", large, "a", "bb")
}

func TestCheckpointWithoutChunksIsStored(t *testing.T) {
	r := newRig(t)
	r.save("ann", dict())
	r.wantFiles(1, 0)
	r.wantMemory("ann")
}

func TestOnlyChangedChunksAreSent(t *testing.T) {
	r := newRig(t)
	r.save("ann", dict("a", "b"))
	changed, same := dict("a", "c", "b"), dict("a", "c", "b")
	second := r.save("ann", changed)
	changed.wantAsked(t, "c")
	if third := r.save("ann", same); third.Manifest != second.Manifest || third.Written != 0 {
		t.Errorf("an unchanged dict gives %+v; want the manifest %s", third, second.Manifest)
	}
	same.wantAsked(t)
}

func TestHashOfAnotherSessionsChunkGivesNoAccess(t *testing.T) {
	r := newRig(t)
	r.save("ann", dict("secret"))
	guessing := dict("secret")
	guessing.chunks[0] = "??????"
	_, err := r.receive("bob", guessing)
	wantReason(t, err, errdefs.Protocol, "another hash")
	r.wantFiles(1, 1)
	r.wantMemory("ann", "secret")

	knowing := dict("secret")
	if stored := r.save("bob", knowing); stored.Written != 0 {
		t.Errorf("%d bytes were written again", stored.Written)
	}
	knowing.wantAsked(t, "secret")
}

func TestChunkThatIsSentAgainHealsItsFile(t *testing.T) {
	r := newRig(t)
	r.save("ann", dict("a"))
	r.damage("a")
	r.save("bob", dict("a"))
	r.wantMemory("ann", "a")
}

func TestChunksOfTheBaseThatAreMissingOrDamagedAreAskedFor(t *testing.T) {
	r := newRig(t)
	first := r.save("ann", dict("a", "b", "c"))
	r.damage("b")
	_, err := r.read("ann")
	wantWords(t, err, fmt.Sprintf("chunk %x", sha256.Sum256([]byte("b"))), "damaged", "closing the session starts it anew")
	must(t, os.Remove(r.pathOf("c")))
	again := dict("a", "b", "c")
	if r.save("ann", again).Manifest != first.Manifest {
		t.Error("the same content has got another manifest")
	}
	again.wantAsked(t, "b", "c")
	r.wantMemory("ann", "a", "b", "c")
}

func TestFolderThatIsRemovedUnderTheHostIsMadeAgain(t *testing.T) {
	r := newRig(t)
	r.save("ann", dict("a"))
	must(t, os.RemoveAll(r.cfg.Dir))
	_, err := r.read("ann")
	wantWords(t, err, "manifest", "missing")
	r.save("ann", dict("a"))
	r.wantMemory("ann", "a")
}

func TestCheckpointAboveItsLimitIsRefusedBeforeAnyChunk(t *testing.T) {
	r := newRig(t)
	w := dict("12345", "12345")
	u := r.upload("ann", w.save)
	u.Limit = int64(len(w.layout)) + 9
	_, err := r.Receive(t.Context(), u)
	wantReason(t, err, errdefs.PayloadTooLarge, "max_session_memory")
	w.wantAsked(t)
	r.wantFiles(0, 0)
}

// sending is a worker that writes bytes, and reads until the store closes the connection.
func sending(bytes []byte) func(context.Context, checkpoint.Ticket) error {
	return func(_ context.Context, ticket checkpoint.Ticket) error {
		conn, err := connect(ticket)
		if err != nil {
			return err
		}
		defer conn.Close()
		_, _ = conn.Write(bytes)
		if half, ok := conn.(interface{ CloseWrite() error }); ok {
			_ = half.CloseWrite()
		}
		_, _ = io.Copy(io.Discard, conn)
		return nil
	}
}

func malformedUploads() map[string][]byte {
	with := func(change func(*worker)) []byte {
		w := dict("a", "a")
		change(w)
		return append(w.head(), 'a')
	}
	return map[string][]byte{
		"nothing":          nil,
		"unknown tag":      []byte("X"),
		"taken twice":      []byte("TT"),
		"huge layout":      []byte("M\xff\xff\xff\xff"),
		"huge list":        []byte("M\x00\x00\x00\x00\xff\xff\xff\xff"),
		"half a reference": with(func(w *worker) { w.list = w.list[:40] }),
		"empty chunk":      with(func(w *worker) { w.list[refSize-1] = 0 }),
		"huge chunk":       with(func(w *worker) { w.list[sha256.Size] = 1 }),
		"two sizes":        with(func(w *worker) { w.list[refSize-1] = 2 }),
		"no pairs":         with(func(w *worker) { w.leftOut = []byte{0x91, 0x01} }),
		"too many pairs":   with(func(w *worker) { w.leftOut = []byte{0xdd, 0x7f, 0xff, 0xff, 0xff} }),
		"missing chunk":    append(dict("a", "b").head(), 'a'),
	}
}

func TestMalformedUploadIsRefusedAndLeavesNothing(t *testing.T) {
	r := newRig(t)
	for name, bytes := range malformedUploads() {
		t.Run(name, func(t *testing.T) {
			_, err := r.Receive(t.Context(), r.upload("ann", sending(bytes)))
			wantReason(t, err, errdefs.Protocol)
		})
	}
	r.wantFiles(0, 0)
	if u := r.Usage(); u != (Usage{}) {
		t.Errorf("usage %+v", u)
	}
}

func TestErrorOfTheWorkerIsReturnedAndLeavesNothing(t *testing.T) {
	r := newRig(t)
	busy := errdefs.New(errdefs.WorkerBusy, "ask again")
	whole := append(dict("a", "b").head(), "ab"...)
	for _, sent := range []int{-1, 1, len(whole) - 1, len(whole)} {
		_, err := r.Receive(t.Context(), r.upload("ann", func(ctx context.Context, ticket checkpoint.Ticket) error {
			if sent >= 0 {
				_ = sending(whole[:sent])(ctx, ticket)
			}
			return busy
		}))
		if !errors.Is(err, busy) {
			t.Errorf("after %d bytes: %v", sent, err)
		}
		r.wantFiles(0, 0)
	}
}

func TestCancelEndsAnUploadThatHangs(t *testing.T) {
	r := newRig(t)
	ctx, cancel := context.WithCancel(t.Context())
	_, err := r.Receive(ctx, r.upload("ann", func(ctx context.Context, ticket checkpoint.Ticket) error {
		conn, err := connect(ticket)
		if err != nil {
			return err
		}
		defer conn.Close()
		_, _ = conn.Write(append(dict("a", "b").head(), 'a'))
		await(func() bool { return r.files()[1] == 1 })
		cancel()
		return ctx.Err()
	}))
	wantReason(t, err, errdefs.Cancelled)
	r.wantFiles(0, 0)
}

func TestTakenIsCalledOnceAndAsEarlyAsTheWorkerAllows(t *testing.T) {
	r := newRig(t)
	var taken atomic.Int32
	early := dict("a")
	early.between = func() {
		if taken.Load() != 1 {
			t.Error("Taken wasn't called at T")
		}
	}
	withoutT := func(ctx context.Context, ticket checkpoint.Ticket) error {
		err := sending(append(dict("b").head()[1:], 'b'))(ctx, ticket)
		if taken.Load() != 0 {
			t.Error("Taken was called while the worker still read its dict")
		}
		return err
	}
	for _, ask := range []func(context.Context, checkpoint.Ticket) error{early.save, withoutT} {
		taken.Store(0)
		u := r.upload("ann", ask)
		u.Taken = func() { taken.Add(1) }
		_, err := r.Receive(t.Context(), u)
		if err != nil || taken.Load() != 1 {
			t.Errorf("%d calls of Taken, %v", taken.Load(), err)
		}
	}
}

func TestFilesAreDurableBeforeTheirNamesAndNamesBeforeTheAnswer(t *testing.T) {
	r := newRig(t)
	must(t, r.open())
	var mu sync.Mutex
	var synced []string
	r.disk.fsync = func(f *os.File) error {
		mu.Lock()
		defer mu.Unlock()
		name := filepath.Base(f.Name())
		if filepath.Base(filepath.Dir(f.Name())) == tempFolder {
			name = "file"
		}
		if files := r.files(); (name == "file") != (files[0] == 0) || (name != "file" && files[1] != 2) {
			t.Errorf("at the fsync of %s the folders have %v", name, files)
		}
		synced = append(synced, name)
		return nil
	}
	r.save("ann", dict("a", "b"))
	slices.Sort(synced)
	if want := []string{chunksFolder, "file", "file", "file", manifestsFolder}; !slices.Equal(synced, want) {
		t.Errorf("synced %v; want %v", synced, want)
	}
}

func TestManyUploadsAndReadsShareBoundedHelpers(t *testing.T) {
	r := newRig(t)
	must(t, r.open())
	var syncing, most atomic.Int32
	r.disk.fsync = func(*os.File) error {
		defer syncing.Add(-1)
		if now := syncing.Add(1); now > maxTransfers+maxHelpers {
			most.Store(now)
		}
		return nil
	}
	var sessions sync.WaitGroup
	for i := range 2 * maxTransfers {
		sessions.Go(func() {
			id := driver.SessionID(fmt.Sprint(i))
			for round := range 2 {
				chunks := []string{"shared", fmt.Sprint(id), fmt.Sprint(id, "-", round)}
				r.save(id, dict(chunks...))
				r.collectNow()
				r.wantMemory(id, chunks...)
			}
			r.registry.close(t, id)
		})
	}
	sessions.Wait()
	await(func() bool { return len(r.reads) == 0 })
	r.collectNow()
	r.wantFiles(0, 0)
	if most.Load() != 0 || len(r.helpers)+len(r.uploads) != 0 || r.Usage() != (Usage{}) {
		t.Errorf("%d writes at once, %d helpers and %d uploads left, usage %+v", most.Load(), len(r.helpers), len(r.uploads), r.Usage())
	}
}

func TestTransfersGoOnWhileOthersHaveAllHelpers(t *testing.T) {
	r := newRig(t)
	for r.helpers.tryTake() {
		continue
	}
	r.save("ann", dict("a", "b", "c"))
	r.wantMemory("ann", "a", "b", "c")
}

func FuzzUpload(f *testing.F) {
	f.Add(append(dict("a", "b").head(), "ab"...))
	for _, bytes := range malformedUploads() {
		f.Add(bytes)
	}
	r := newRig(f)
	u := r.upload("ann", nil)
	f.Fuzz(func(t *testing.T, bytes []byte) {
		u.Ask = sending(bytes)
		stored, err := r.Receive(t.Context(), u)
		if err == nil {
			if isComplete, err := r.has(stored.Manifest); !isComplete {
				t.Fatalf("an accepted checkpoint is incomplete: %v", err)
			}
			r.Discard(stored.Manifest)
		}
		if r.files() != [3]int{} || r.Usage() != (Usage{}) {
			t.Fatalf("after %v: files %v, usage %+v", err, r.files(), r.Usage())
		}
	})
}

func FuzzManifest(f *testing.F) {
	m, err := newManifest(checkpoint.Origin{Session: "ann", Epoch: 1, Number: 2}, []byte("layout"), dict("a", "b", "a").list)
	must(f, err)
	f.Add(m.encoded)
	f.Add(m.encoded[:fixedSize])
	f.Fuzz(func(t *testing.T, encoded []byte) {
		m, err := decodeManifest(sha256.Sum256(encoded), encoded)
		if err != nil {
			return
		}
		again, err := newManifest(m.origin, m.layout, m.list)
		if err != nil || again.hash != m.hash || !slices.Equal(m.marked(m.marks(m.distinct)), m.distinct) {
			t.Fatalf("the manifest doesn't survive a round trip: %v", err)
		}
	})
}

func TestSessionsLimitCountsTheBlocksOfSmallChunks(t *testing.T) {
	r := newRig(t)
	receive := func(chunkSize, count int) error {
		chunks := make([]string, count)
		for i := range chunks {
			chunks[i] = fmt.Sprintf("%0*d", chunkSize, i)
		}
		w := dict(chunks...)
		u := r.upload("ann", w.save)
		u.Limit = int64(max(len(w.layout)+chunkSize*count, 1<<20))
		_, err := r.Receive(t.Context(), u)
		return err
	}
	wantReason(t, receive(3, 1000), errdefs.PayloadTooLarge)
	r.wantFiles(0, 0)
	must(t, receive(64<<10+1, 100)) // The SDK wastes no more than this.
}
