package memorystore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// registry is the real local registry, with an owner for its rows and hooks for its reads.
type registry struct {
	checkpoint.Registry

	local *checkpoint.Local

	mu         sync.Mutex
	owner      string
	consistent func() error
	afterRead  func()
	setNodes   int
}

func newRegistry() *registry {
	local := checkpoint.NewLocal(20_000)
	return &registry{Registry: local.Memories(), local: local}
}

func (r *registry) change(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

func (r *registry) read() (owner string) {
	var hook func()
	r.change(func() { owner, hook = r.owner, r.afterRead })
	if hook != nil {
		hook()
	}
	return owner
}

func (r *registry) Row(id driver.SessionID) (checkpoint.Row, bool) {
	row, ok := r.Registry.Row(id)
	row.Owner = r.read()
	return row, ok
}

func (r *registry) Rows() []checkpoint.Row {
	rows := r.Registry.Rows()
	owner := r.read()
	for i := range rows {
		rows[i].Owner = owner
	}
	return rows
}

func (r *registry) Manifests() []hash {
	defer r.read()
	return r.Registry.Manifests()
}

func (r *registry) Consistent(context.Context) error {
	var hook func() error
	r.change(func() { hook = r.consistent })
	if hook == nil {
		return nil
	}
	return hook()
}

func (r *registry) SetNodes(ctx context.Context, id driver.SessionID, manifest hash, nodes []string) error {
	r.change(func() { r.setNodes++ })
	return r.Registry.SetNodes(ctx, id, manifest, nodes)
}

// row opens a session if needed, and returns its row.
func (r *registry) row(tb testing.TB, id driver.SessionID) checkpoint.Row {
	tb.Helper()
	if _, ok := r.Registry.Row(id); !ok {
		_, err := r.local.OpenSession(tb.Context(), driver.Session{ID: id, Pool: "p"})
		must(tb, err)
	}
	row, _ := r.Registry.Row(id)
	return row
}

func (r *registry) commit(tb testing.TB, id driver.SessionID, manifest hash, nodes ...string) {
	tb.Helper()
	row := r.row(tb, id)
	must(tb, r.SetMemory(tb.Context(), id, row.Epoch, row.Manifest, checkpoint.Record{Number: row.Number + 1, Manifest: manifest, Nodes: nodes}))
}

func (r *registry) close(tb testing.TB, id driver.SessionID) {
	tb.Helper()
	must(tb, r.local.CloseSession(tb.Context(), id, false))
}

// rig is a store that serves its socket. Its test collects and repairs by hand, unless it uses runAll.
type rig struct {
	*Store

	tb       testing.TB
	registry *registry
	stop     func()
}

func newRig(tb testing.TB, change ...func(*Config)) *rig {
	tb.Helper()
	r := makeRig(tb, newRegistry(), filepath.Join(tb.TempDir(), "memory"), change...)
	r.serveOnly()
	return r
}

func makeRig(tb testing.TB, reg *registry, dir string, change ...func(*Config)) *rig {
	tb.Helper()
	run, err := os.MkdirTemp("/tmp", "ms") //nolint:usetesting // a socket needs a short path
	must(tb, err)
	tb.Cleanup(func() { must(tb, os.RemoveAll(run)) })
	cfg := Config{Dir: dir, Socket: filepath.Join(run, "memory.sock"), NoSync: true, Registry: reg}
	for _, c := range change {
		c(&cfg)
	}
	return &rig{Store: New(cfg), tb: tb, registry: reg}
}

func (r *rig) start(run func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	r.stop = func() {
		cancel()
		running.Wait()
	}
	r.tb.Cleanup(r.stop)
}

func (r *rig) serveOnly() {
	close(r.loaded)
	r.start(func(ctx context.Context) { r.socket.serve(ctx, r.tickets) })
}

func (r *rig) runAll() { r.start(r.Run) }

// restart returns another store on the same folder, whose index is yet to be loaded.
func (r *rig) restart() *rig {
	r.stop()
	next := makeRig(r.tb, r.registry, r.cfg.Dir)
	next.serveOnly()
	must(r.tb, next.open())
	return next
}

func (r *rig) collectNow() {
	r.tb.Helper()
	must(r.tb, r.collect(r.tb.Context()))
}

// upload is the next checkpoint of a session.
func (r *rig) upload(id driver.SessionID, ask func(context.Context, checkpoint.Ticket) error) checkpoint.Upload {
	row := r.registry.row(r.tb, id)
	return checkpoint.Upload{Origin: checkpoint.Origin{Session: id, Epoch: row.Epoch, Number: row.Number + 1}, Base: row.Manifest, Limit: 4 << 30, Ask: ask}
}

func (r *rig) receive(id driver.SessionID, w *worker) (checkpoint.Stored, error) {
	return r.Receive(r.tb.Context(), r.upload(id, w.save))
}

// save stores a checkpoint, and records it.
func (r *rig) save(id driver.SessionID, w *worker) checkpoint.Stored {
	r.tb.Helper()
	stored, err := r.receive(id, w)
	must(r.tb, err)
	nodes, err := r.Replicate(r.tb.Context(), stored.Manifest, r.registry.row(r.tb, id))
	must(r.tb, err)
	r.registry.commit(r.tb, id, stored.Manifest, nodes...)
	return stored
}

func (r *rig) read(id driver.SessionID) ([]string, error) {
	ticket, err := r.Offer(r.registry.row(r.tb, id))
	must(r.tb, err)
	var all []string
	err = readCheckpoint(ticket, func(chunk []byte) { all = append(all, string(chunk)) })
	return all, err
}

func (r *rig) wantMemory(id driver.SessionID, want ...string) {
	r.tb.Helper()
	got, err := r.read(id)
	if err != nil || !slices.Equal(got, want) {
		r.tb.Fatalf("session %s has %.20q, %v; want %.20q", id, got, err, want)
	}
}

// files counts the manifests, chunks and temporary files.
func (r *rig) files() (counts [3]int) {
	for i, folder := range []string{manifestsFolder, chunksFolder, tempFolder} {
		entries, _ := os.ReadDir(filepath.Join(r.cfg.Dir, folder))
		counts[i] = len(entries)
	}
	return counts
}

func (r *rig) wantFiles(manifests, chunks int) {
	r.tb.Helper()
	if got := r.files(); got != [3]int{manifests, chunks, 0} {
		r.tb.Fatalf("manifests, chunks and temporary files: %v; want %d, %d and 0", got, manifests, chunks)
	}
}

func (r *rig) pathOf(chunk string) string { return r.disk.chunkPath(sha256.Sum256([]byte(chunk))) }

func (r *rig) damage(chunk string) {
	r.tb.Helper()
	must(r.tb, os.WriteFile(r.pathOf(chunk), bytes.Repeat([]byte("?"), len(chunk)), 0o600))
}

// worker is the worker's side of proto/MEMORY.md.
type worker struct {
	layout  string
	list    []byte
	chunks  []string
	leftOut []byte
	between func() // runs before each chunk is sent

	asked []string
}

func dict(chunks ...string) *worker {
	w := &worker{layout: "layout", chunks: chunks, leftOut: []byte{0x90}}
	for _, c := range chunks {
		sum := sha256.Sum256([]byte(c))
		w.list = binary.BigEndian.AppendUint32(append(w.list, sum[:]...), uint32(len(c)))
	}
	return w
}

func (w *worker) head() []byte {
	return appendBlock(appendBlock(appendBlock([]byte("TM"), []byte(w.layout)), w.list), w.leftOut)
}

func (w *worker) save(_ context.Context, t checkpoint.Ticket) error {
	conn, err := connect(t)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Write(w.head()); err != nil {
		return err
	}
	marks := make([]byte, len(w.chunks))
	if _, err := io.ReadFull(conn, marks); err != nil {
		return err
	}
	for i, chunk := range w.chunks {
		if marks[i] == 0 {
			continue
		}
		if w.between != nil {
			w.between()
		}
		w.asked = append(w.asked, chunk)
		if _, err := io.WriteString(conn, chunk); err != nil {
			return err
		}
	}
	return nil
}

func (w *worker) wantAsked(tb testing.TB, want ...string) {
	tb.Helper()
	if !slices.Equal(w.asked, want) {
		tb.Fatalf("the store has asked for %q; want %q", w.asked, want)
	}
}

func connect(t checkpoint.Ticket) (net.Conn, error) {
	conn, err := net.Dial("unix", t.Socket)
	if err != nil {
		return nil, err
	}
	_, err = conn.Write(t.Secret)
	return conn, err
}

// readCheckpoint returns the text after an E as its error.
func readCheckpoint(t checkpoint.Ticket, use func(chunk []byte)) error {
	conn, err := connect(t)
	if err != nil {
		return err
	}
	defer conn.Close()
	w := wire{conn}
	if err := readTag(w, tagManifest); err != nil {
		return err
	}
	_, layoutErr := w.readBlock("layout", maxLayout)
	list, listErr := w.readBlock("list", maxList)
	if err := errors.Join(layoutErr, listErr); err != nil {
		return err
	}
	b := newBuffer(maxChunkSize)
	defer b.free()
	for item := range slices.Chunk(list, refSize) {
		chunk := b.data[:binary.BigEndian.Uint32(item[sha256.Size:])]
		if err := readTag(w, tagChunk); err != nil {
			return err
		}
		if err := w.read(chunk); err != nil {
			return err
		}
		use(chunk)
	}
	_, err = io.Copy(io.Discard, conn) // The store closes the connection when it has stored what it has fetched.
	return err
}

func readTag(w wire, want byte) error {
	var tag [1]byte
	if err := w.read(tag[:]); err != nil || tag[0] == want {
		return err
	}
	text, err := w.readBlock("text", 1<<20)
	return errors.Join(errors.New(string(text)), err)
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func wantReason(tb testing.TB, err error, reason errdefs.Reason, words ...string) {
	tb.Helper()
	if err == nil || errdefs.ReasonOf(err) != reason {
		tb.Fatalf("got %v; want %s", err, reason)
	}
	wantWords(tb, err, words...)
}

func wantWords(tb testing.TB, err error, words ...string) {
	tb.Helper()
	for _, word := range words {
		if err == nil || !strings.Contains(err.Error(), word) {
			tb.Fatalf("got %v; want an error with %q", err, word)
		}
	}
}

// await waits for a fact. The test's own time limit bounds it.
func await(isSo func() bool) {
	for !isSo() {
		<-time.After(2 * time.Millisecond)
	}
}
