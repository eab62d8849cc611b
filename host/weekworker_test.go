package host_test

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// storingLauncher launches workers that write their sessions' memory to a real store, as proto/MEMORY.md says.
// Their tool remember adds its payload to the memory, and note replaces the memory by it. Both return the memory.
type storingLauncher struct {
	*drivertest.Launcher

	store pipeListener

	mu     sync.Mutex // guards the fields below
	dicts  map[keptAt]storedDict
	opened map[keptAt]bool // the sessions whose close hook is still to come
}

type storedDict struct {
	stay  uint64
	basis []byte
	text  string
}

func newStoringLauncher() *storingLauncher {
	l := &storingLauncher{
		store: pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})},
		dicts: map[keptAt]storedDict{}, opened: map[keptAt]bool{},
	}
	l.Launcher = &drivertest.Launcher{
		Tools: append(tools(),
			drivertest.Tool{Tool: driver.Tool{Name: "remember"}, Run: l.remember},
			drivertest.Tool{Tool: driver.Tool{Name: "note"}, Run: l.remember},
			drivertest.Tool{Tool: driver.Tool{Name: checkpoint.LoadTool}, Run: l.load}),
		Hooks: map[string]func(context.Context, *drivertest.Call) ([]byte, error){
			"session_open": l.hook(true), "session_restore": l.hook(true), "session_close": l.hook(false),
		},
	}
	return l
}

func (l *storingLauncher) Launch(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	w, err := l.Launcher.Launch(ctx, spec, serve)
	if fake, ok := w.(*drivertest.Worker); ok {
		return storingWorker{fake, l}, nil
	}
	return w, err
}

// count adds what the live workers hold to a census.
func (l *storingLauncher) count(c census) {
	isGone := func(at keptAt) bool { return !slices.Contains(l.Live(), l.Worker(at.worker)) }
	l.change(func() {
		maps.DeleteFunc(l.dicts, func(at keptAt, _ storedDict) bool { return isGone(at) })
		maps.DeleteFunc(l.opened, func(at keptAt, _ bool) bool { return isGone(at) })
		c["dicts in workers"], c["sessions in workers"], c["workers"] = len(l.dicts), len(l.opened), len(l.Live())
	})
}

func (l *storingLauncher) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *storingLauncher) dict(at keptAt) (d storedDict) {
	l.change(func() { d = l.dicts[at] })
	return d
}

func (l *storingLauncher) hook(opens bool) func(context.Context, *drivertest.Call) ([]byte, error) {
	return func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
		at := keptAt{c.Worker.Spec.Worker, c.Session}
		l.change(func() {
			if opens {
				l.opened[at] = true
			} else {
				delete(l.opened, at)
			}
		})
		return c.Payload, ctx.Err()
	}
}

func (l *storingLauncher) remember(ctx context.Context, c *drivertest.Call) ([]byte, error) {
	at := keptAt{c.Worker.Spec.Worker, c.Session}
	if l.dict(at).stay == 0 {
		if _, err := l.load(ctx, c); err != nil {
			return nil, err
		}
	}
	d := l.dict(at)
	if c.Tool == "note" {
		d.text = ""
	}
	d.text += string(c.Payload)
	l.change(func() { l.dicts[at] = d })
	return []byte(d.text), nil
}

func (l *storingLauncher) load(ctx context.Context, c *drivertest.Call) (_ []byte, err error) {
	at := keptAt{c.Worker.Spec.Worker, c.Session}
	d := l.dict(at)
	var offered memoryMessage
	if err := askHost(ctx, c, "open", memoryMessage{Stay: d.stay, Manifest: d.basis}, &offered); err != nil {
		return nil, err
	}
	if d.stay != offered.Stay {
		if d.text, err = l.store.read(offered.Ticket); err != nil {
			return nil, err
		}
	}
	d.stay, d.basis = offered.Stay, offered.Manifest
	l.change(func() { l.dicts[at] = d })
	return nil, askHost(ctx, c, "hold", memoryMessage{Stay: offered.Stay, Manifest: offered.Manifest}, new(any))
}

// serveMemory answers a request that takes no slot.
func (l *storingLauncher) serveMemory(w driver.WorkerID, inv driver.Invocation) (result []byte, err error) {
	var r struct {
		Session driver.SessionID `msgpack:"session"`
		Stay    uint64           `msgpack:"stay"`
		Ticket  []byte           `msgpack:"ticket"`
		Small   int              `msgpack:"small"`
	}
	if err := msgpack.Unmarshal(inv.Payload, &r); err != nil {
		return nil, err
	}
	at := keptAt{w, r.Session}
	switch d := l.dict(at); {
	case inv.Tool == checkpoint.SaveTool && d.stay != r.Stay:
		return nil, errdefs.New(errdefs.SessionNotFound, "the worker has no such memory")
	case inv.Tool == checkpoint.SaveTool && r.Small > 0:
		return msgpack.Marshal(map[string][]byte{"layout": {}, "chunk": []byte(d.text)})
	case inv.Tool == checkpoint.SaveTool:
		return nil, l.store.write(r.Ticket, d.text)
	case inv.Tool == checkpoint.ToolPrefix+"drop" && d.stay == r.Stay:
		l.change(func() { delete(l.dicts, at) })
	}
	return nil, nil
}

type storingWorker struct {
	*drivertest.Worker

	launcher *storingLauncher
}

func (w storingWorker) Description() driver.Description {
	d := w.Worker.Description()
	d.Tools = slices.DeleteFunc(d.Tools, func(t driver.Tool) bool { return t.Name == checkpoint.LoadTool })
	return d
}

func (w storingWorker) Start(ctx context.Context, inv driver.Invocation) (driver.Run, error) {
	if inv.Tool == checkpoint.LoadTool || !strings.HasPrefix(inv.Tool, checkpoint.ToolPrefix) {
		return w.Worker.Start(ctx, inv)
	}
	select {
	case <-w.Done():
		return nil, errdefs.New(errdefs.WorkerCrashed, "the worker is gone")
	default:
		result, err := w.launcher.serveMemory(w.Spec.Worker, inv)
		return answeredWith{answered{err: err}, result}, nil
	}
}

type answeredWith struct {
	answered

	result []byte
}

func (a answeredWith) Recv(context.Context) (driver.Message, error) {
	return driver.Message{Last: true, Payload: a.result}, a.err
}

// pipeListener stands for the store's socket, on which the fake clock would never advance.
type pipeListener struct {
	net.Listener

	conns  chan net.Conn
	closed chan struct{}
}

func (l pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l pipeListener) Close() error {
	close(l.closed)
	return nil
}

// send connects to the store, and sends a ticket and what follows it.
func (l pipeListener) send(first []byte) net.Conn {
	own, other := net.Pipe()
	l.conns <- other
	_, _ = own.Write(first) // If the store has closed the connection, the next read fails.
	return own
}

// write sends a checkpoint without a layout, whose one chunk is the text.
func (l pipeListener) write(ticket []byte, text string) error {
	block := func(to, b []byte) []byte { return append(binary.BigEndian.AppendUint32(to, uint32(len(b))), b...) }
	sum := sha256.Sum256([]byte(text))
	chunks, noKeysLeftOut := binary.BigEndian.AppendUint32(sum[:], uint32(len(text))), []byte{0x90}
	conn := l.send(block(block(block(slices.Concat(ticket, []byte("TM")), nil), chunks), noKeysLeftOut))
	defer conn.Close()
	var isWanted [1]byte
	_, err := io.ReadFull(conn, isWanted[:])
	if err == nil && isWanted[0] != 0 {
		_, err = io.WriteString(conn, text)
	}
	return err
}

// read returns the text of such a checkpoint. A session without one has no ticket.
func (l pipeListener) read(ticket []byte) (string, error) {
	if len(ticket) == 0 {
		return "", nil
	}
	conn := l.send(ticket)
	defer conn.Close()
	const head = len("M") + 4 + 4 + sha256.Size + 4 + len("C")
	all, err := io.ReadAll(conn)
	if err != nil || len(all) < head || all[0] != 'M' {
		return "", fmt.Errorf("the store has sent %q: %w", all, err)
	}
	return string(all[head:]), nil
}
