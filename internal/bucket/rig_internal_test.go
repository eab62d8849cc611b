package bucket

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

var vault = files.BucketURL{Bucket: "vault"}

// world is a store and a registry on a bubble's clock. The tests in integration/deploys have the real ones.
type world struct {
	replicated.RecordStore

	objects  sync.Map
	archived sync.Map // the keys of the archived objects, to whether they are frozen

	mu      sync.Mutex
	records map[string]replicated.Record
	changed chan struct{}
}

// isFrozen says that nobody has brought an archived object back.
const isFrozen = true

func newWorld() *world {
	return &world{records: map[string]replicated.Record{}, changed: make(chan struct{})}
}

func (w *world) Get(_, key string) (replicated.Record, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r, ok := w.records[key]
	return r, ok
}

func (w *world) Changed(string) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.changed
}

func (w *world) Put(_ context.Context, _, key string, value []byte, expected uint64) (uint64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	version := w.records[key].Version
	if expected != version && expected != replicated.AnyVersion {
		return 0, errdefs.New(errdefs.Conflict, "another version")
	}
	w.records[key] = replicated.Record{Value: value, Version: version + 1}
	close(w.changed)
	w.changed = make(chan struct{})
	return version + 1, nil
}

// node is one writer's way to the world. It ignores contexts, like a request that is on its way.
type node struct {
	*Writer

	world      *world
	registry   *world // has the records of its cluster
	content    string // of its registry, unless it has sessions
	sessions   map[driver.SessionID]session
	cluster    string
	generation uint64
	bundles    []string
	code       string // the content of the bundle in force; empty: no node has it
	onRequest  func()
	onPut      func()
	onRegistry func()
}

func (w *world) node(content string) *node {
	n := &node{world: w, registry: w, content: content, cluster: "first", onRequest: func() {}, onPut: func() {}, onRegistry: func() {}}
	n.Writer = NewWriter(Config{
		Driver:   func(context.Context, files.BucketURL, Options) (Store, error) { return n, nil },
		Registry: n, Source: n, Log: hclog.NewNullLogger(), Dir: vault, Interval: time.Hour, Keep: 1,
	})
	return n
}

func (n *node) Records() replicated.RecordStore { return n.registry }
func (n *node) Identity() (string, uint64)      { return n.cluster, n.generation }
func (n *node) Bundles() ([]string, string)     { return n.bundles, "in force" }
func (n *node) Close()                          {}

func (n *node) OpenBundle(context.Context, string) (io.ReadCloser, error) {
	if n.code != "" {
		return io.NopCloser(strings.NewReader(n.code)), nil
	}
	return nil, errors.New("no node has it")
}

func (n *node) Consistent(context.Context) error {
	n.onRegistry()
	return nil
}

func (n *node) WriteRegistry(_ context.Context, w io.Writer, memory checkpoint.Sink) (checkpoint.BackupReport, error) {
	if n.sessions != nil {
		return n.writeSessions(w, memory)
	}
	_, err := io.WriteString(w, n.content)
	return checkpoint.BackupReport{}, err
}

func (n *node) Put(_ context.Context, key string, data []byte) error {
	n.onRequest()
	n.onPut()
	n.world.objects.Store(key, data)
	return nil
}

func (n *node) Get(_ context.Context, o Object) ([]byte, error) {
	n.onRequest()
	if state, _ := n.world.archived.Load(o.Key); state == isFrozen {
		return nil, ErrArchived
	}
	value, _ := n.world.objects.Load(o.Key)
	if data, ok := value.([]byte); ok {
		return data, nil
	}
	return nil, errors.New("no such key")
}

func (n *node) List(_ context.Context, folder string, use func(Object) error) (err error) {
	n.onRequest()
	for key, value := range n.world.objects.Range {
		name, _ := key.(string)
		if data, _ := value.([]byte); strings.HasPrefix(name, folder) && err == nil {
			_, isArchived := n.world.archived.Load(name)
			err = use(Object{Key: name, Size: int64(len(data)), IsArchived: isArchived})
		}
	}
	return err
}

func (n *node) Delete(_ context.Context, key string) error {
	n.onRequest()
	n.world.objects.Delete(key)
	return nil
}

func (n *node) backUp(t *testing.T, want errdefs.Reason) {
	t.Helper()
	if _, err := n.Write(t.Context(), vault, n.cfg.Memory, &Progress{}); errdefs.ReasonOf(err) != want {
		t.Errorf("the backup has ended with %v, want %q", err, want)
	}
}

func (w *world) wantRestored(t *testing.T, want string) {
	t.Helper()
	b, err := Find(t.Context(), w.node(""), "")
	if err != nil {
		t.Fatal(err)
	}
	var got []byte
	err = b.Read(t.Context(), func(_, _ int64) {}, func(f *File) (err error) {
		got, err = io.ReadAll(f)
		return err
	})
	if err != nil || string(got) != want {
		t.Errorf("restored %.20q with %v, want %.20q", got, err, want)
	}
}
