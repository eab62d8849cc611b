package host_test

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/hosttest"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// keeping is an adapter with all hooks, whose workers speak proto/MEMORY.md. Its tool say adds a text to
// what the hooks carry, and say_to_memory also to the session's memory. The hosts of a test share it.
type keeping struct {
	// onHook runs before each hook but the load of a memory, and its error is the hook's. It may be nil.
	onHook func(name string, c *drivertest.Call) error
	// endsWrite has the close hook and the stop hook add their names to the memory, as resources do at their end.
	endsWrite bool
	// isPartial has each save say that the checkpoint lacks a variable.
	isPartial bool
	// hasNoHooks leaves the hooks out.
	hasNoHooks bool
	// hasBatchTool gives each worker the further slots of a batch tool.
	hasBatchTool bool
	// onMemory runs before each load and save of a memory, and its error is theirs. It may be nil.
	onMemory func(tool string, w driver.WorkerID) error

	store checkpointStore

	mu   sync.Mutex // guards kept, and all that it points to
	kept map[keptAt]*kept
}

type keptAt struct {
	worker  driver.WorkerID
	session driver.SessionID
}

// kept is what one worker has of one session.
type kept struct {
	carried string
	stay    uint64 // zero: it has no memory
	basis   []byte
	memory  storedMemory
}

// storedMemory is the content of a checkpoint.
type storedMemory struct {
	Text  string
	Saved []byte
	Loss  string // what the session's next call is told
}

// heard is the result of both tools.
type heard struct{ Carried, Memory, Loss string }

func (k *keeping) change(w driver.WorkerID, id driver.SessionID, f func(*kept)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.kept == nil {
		k.kept = map[keptAt]*kept{}
	}
	at := keptAt{w, id}
	if k.kept[at] == nil {
		k.kept[at] = &kept{}
	}
	f(k.kept[at])
}

func (k *keeping) of(c *drivertest.Call, f func(*kept)) { k.change(c.Worker.Spec.Worker, c.Session, f) }

// adapter gives a host one worker of this adapter. last is the host that it succeeds, or nil.
func (k *keeping) adapter(last *rig) func(*host.Config, *drivertest.Launcher) {
	return func(c *host.Config, l *drivertest.Launcher) {
		c.Pools[0].Size = 1
		c.Launcher = keepingLauncher{l, k, last}
		if last != nil {
			l.Inherit(last.launcher)
		}
		l.Tools = append(l.Tools,
			drivertest.Tool{Tool: driver.Tool{Name: "say"}, Run: k.say},
			drivertest.Tool{Tool: driver.Tool{Name: "say_to_memory"}, Run: k.sayToMemory},
			drivertest.Tool{Tool: driver.Tool{Name: checkpoint.LoadTool}, Run: k.load})
		if k.hasNoHooks {
			return
		}
		l.Hooks = map[string]func(context.Context, *drivertest.Call) ([]byte, error){}
		for _, name := range []string{"open", "restore", "save", "close", "stop"} {
			l.Hooks["session_"+name] = func(_ context.Context, c *drivertest.Call) ([]byte, error) { return k.hook(name, c) }
		}
	}
}

func (k *keeping) hook(name string, c *drivertest.Call) (result []byte, err error) {
	if k.onHook != nil {
		if err := k.onHook(name, c); err != nil {
			return nil, err
		}
	}
	k.of(c, func(s *kept) {
		switch name {
		case "save":
			result, err = msgpack.Marshal([]byte(s.carried))
		case "restore":
			var in struct {
				Saved []byte `msgpack:"saved"`
			}
			err = msgpack.Unmarshal(c.Payload, &in)
			s.carried = cmp.Or(string(in.Saved), string(s.memory.Saved))
		case "close", "stop":
			if k.endsWrite && s.stay != 0 {
				s.memory.Text += "+" + name
			}
		}
	})
	return result, err
}

func (k *keeping) say(_ context.Context, c *drivertest.Call) (result []byte, err error) {
	k.of(c, func(s *kept) {
		s.carried += string(c.Payload)
		result, err = msgpack.Marshal(heard{Carried: s.carried})
	})
	return result, err
}

func (k *keeping) sayToMemory(ctx context.Context, c *drivertest.Call) (result []byte, err error) {
	var hasMemory bool
	k.of(c, func(s *kept) { hasMemory = s.stay != 0 })
	if !hasMemory {
		if _, err := k.load(ctx, c); err != nil {
			return nil, err
		}
	}
	k.of(c, func(s *kept) {
		s.carried += string(c.Payload)
		s.memory.Text += string(c.Payload)
		result, err = msgpack.Marshal(heard{s.carried, s.memory.Text, s.memory.Loss})
		s.memory.Loss = ""
	})
	return result, err
}

// memoryMessage has the fields of all messages of proto/MEMORY.md that the adapter reads or writes.
type memoryMessage struct {
	Session  driver.SessionID `msgpack:"session,omitempty"`
	Stay     uint64           `msgpack:"stay"`
	Manifest []byte           `msgpack:"manifest"`
	Ticket   []byte           `msgpack:"ticket,omitempty"`
	Saved    []byte           `msgpack:"saved,omitempty"`
	HasLoss  bool             `msgpack:"has_loss,omitempty"`
	Loss     *struct {
		Calls   uint64 `msgpack:"calls"`
		IsExact bool   `msgpack:"is_exact"`
	} `msgpack:"loss,omitempty"`
}

func (k *keeping) load(ctx context.Context, c *drivertest.Call) ([]byte, error) {
	var has, offered memoryMessage
	k.of(c, func(s *kept) { has = memoryMessage{Stay: s.stay, Manifest: s.basis} })
	if err := askHost(ctx, c, "open", has, &offered); err != nil {
		return nil, err
	}
	if k.onMemory != nil && offered.Ticket != nil {
		if err := k.onMemory(checkpoint.LoadTool, c.Worker.Spec.Worker); err != nil {
			return nil, err
		}
	}
	k.of(c, func(s *kept) {
		if s.stay != offered.Stay {
			s.memory = k.store.read(offered.Ticket)
		}
		s.stay, s.basis = offered.Stay, offered.Manifest
		if loss := offered.Loss; loss != nil && loss.IsExact {
			s.memory.Loss = fmt.Sprint(loss.Calls, " lost")
		} else if loss != nil {
			s.memory.Loss = fmt.Sprint(loss.Calls, " or more lost")
		}
	})
	return nil, askHost(ctx, c, "hold", memoryMessage{Stay: offered.Stay, Manifest: offered.Manifest}, new(any))
}

func askHost(ctx context.Context, c *drivertest.Call, tool string, request memoryMessage, answer any) error {
	args, err := msgpack.Marshal(request)
	if err != nil {
		return err
	}
	result, err := c.Host(ctx, checkpoint.ToolPrefix+tool, args)
	if err != nil {
		return err
	}
	return msgpack.Unmarshal(result, answer)
}

// serveMemory answers a request that takes no slot.
func (k *keeping) serveMemory(w driver.WorkerID, inv driver.Invocation) (err error) {
	var r memoryMessage
	if err := msgpack.Unmarshal(inv.Payload, &r); err != nil {
		return err
	}
	if k.onMemory != nil && inv.Tool == checkpoint.SaveTool {
		if err := k.onMemory(inv.Tool, w); err != nil {
			return err
		}
	}
	k.change(w, r.Session, func(s *kept) {
		switch tool := strings.TrimPrefix(inv.Tool, checkpoint.ToolPrefix); {
		case tool == "save" && s.stay != r.Stay:
			err = errdefs.New(errdefs.SessionNotFound, "the worker has no such memory")
		case tool == "save":
			if r.HasLoss {
				s.memory.Loss = "a hook lost"
			}
			k.store.write(r.Ticket, storedMemory{s.memory.Text, r.Saved, s.memory.Loss})
		case tool == "drop" && s.stay == r.Stay:
			s.stay, s.basis, s.memory = 0, nil, storedMemory{}
		}
	})
	return err
}

type keepingLauncher struct {
	*drivertest.Launcher

	adapter *keeping
	last    *rig
}

func (l keepingLauncher) beforeRun(h *host.Host) {
	if l.last != nil && l.last.hasLeft {
		h.Handover().TakeDeparted(l.last.Handover().Departed())
	}
}

func (l keepingLauncher) Launch(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	return l.wrap(l.Launcher.Launch(ctx, spec, serve))
}

func (l keepingLauncher) Reattach(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	return l.wrap(l.Launcher.Reattach(ctx, spec, serve))
}

func (l keepingLauncher) wrap(w driver.Worker, err error) (driver.Worker, error) {
	if fake, ok := w.(*drivertest.Worker); ok {
		return keepingWorker{fake, l.adapter}, nil
	}
	return w, err
}

type keepingWorker struct {
	*drivertest.Worker

	adapter *keeping
}

func (w keepingWorker) Description() driver.Description {
	d := w.Worker.Description()
	d.Tools = slices.DeleteFunc(d.Tools, func(t driver.Tool) bool { return t.Name == checkpoint.LoadTool })
	if w.adapter.hasBatchTool {
		d.Slots, d.BatchSlots, d.BatchTools = 4, 3, []string{"batch"}
	}
	return d
}

func (w keepingWorker) Start(ctx context.Context, inv driver.Invocation) (driver.Run, error) {
	if inv.Tool == checkpoint.LoadTool || !strings.HasPrefix(inv.Tool, checkpoint.ToolPrefix) {
		return w.Worker.Start(ctx, inv)
	}
	select {
	case <-w.Done():
		return nil, errdefs.New(errdefs.WorkerCrashed, "the worker is gone")
	default:
		return answered{err: w.adapter.serveMemory(w.Spec.Worker, inv), isPartial: w.adapter.isPartial && inv.Tool == checkpoint.SaveTool}, nil
	}
}

// answered is a run that has ended without a result, or with that of a partial save.
type answered struct {
	driver.Run

	err       error
	isPartial bool
}

func (a answered) Recv(context.Context) (driver.Message, error) {
	if a.isPartial {
		return driver.Message{Last: true, Payload: []byte("\x81\xaais_partial\xc3")}, a.err
	}
	return driver.Message{Last: true, Payload: []byte{0xc0}}, a.err
}

func (answered) Cancel(error) {}

// checkpointStore is a store that all nodes share.
type checkpointStore struct {
	byTicket sync.Map
	size     int64                // of each checkpoint, beyond its first byte
	leftOut  []checkpoint.LeftOut // what each checkpoint lacks

	isUnreadable atomic.Bool // what the tickets of loads report
}

func (s *checkpointStore) write(ticket []byte, m storedMemory) { s.byTicket.Store(string(ticket), m) }

func (s *checkpointStore) read(ticket []byte) storedMemory {
	found, _ := s.byTicket.Load(string(ticket))
	m, _ := found.(storedMemory)
	return m
}

func (s *checkpointStore) Receive(ctx context.Context, u checkpoint.Upload) (checkpoint.Stored, error) {
	manifest := sha256.Sum256(fmt.Append(nil, u.Origin))
	return checkpoint.Stored{Manifest: manifest, Size: 1 + s.size, LeftOut: s.leftOut}, u.Ask(ctx, checkpoint.Ticket{Secret: manifest[:]})
}

func (s *checkpointStore) Offer(of checkpoint.Row) (checkpoint.Ticket, error) {
	return checkpoint.Ticket{Secret: of.Manifest[:], IsUnreadable: s.isUnreadable.Load}, nil
}

func (*checkpointStore) Fold(context.Context, checkpoint.Row, checkpoint.Origin, int64) (checkpoint.Stored, error) {
	return checkpoint.Stored{}, errdefs.New(errdefs.Unimplemented, "the fake workers send no patches")
}

func (*checkpointStore) MayPatch(checkpoint.Row) bool { return false }

func (*checkpointStore) Replicate(context.Context, checkpoint.Hash, checkpoint.Row) ([]string, error) {
	return nil, nil
}

func (*checkpointStore) ReplicateFrom(context.Context, string, checkpoint.Hash, checkpoint.Row) ([]string, error) {
	return nil, nil
}

func (*checkpointStore) CheckRoom(context.Context, checkpoint.Row, string) error { return nil }
func (*checkpointStore) Send(context.Context, checkpoint.Row, string) error      { return nil }
func (*checkpointStore) Has(checkpoint.Hash) bool                                { return true }
func (*checkpointStore) IsMajorityEnding() bool                                  { return false }
func (*checkpointStore) Room() (used, limit int64)                               { return 0, 0 }
func (*checkpointStore) Prepare()                                                {}
func (*checkpointStore) Discard(checkpoint.Hash)                                 {}

// nodeWithMemories is a fake node whose cluster keeps the records of sessions' memory.
type nodeWithMemories struct {
	*hosttest.Node

	records *sync.Map
}

func (n nodeWithMemories) Memories() checkpoint.Registry { return sharedMemories{node: n} }

type sharedMemories struct {
	checkpoint.Registry // nil: no test copies a session, or changes a record's nodes

	node nodeWithMemories
}

func (m sharedMemories) Row(id driver.SessionID) (checkpoint.Row, bool) {
	s, err := m.node.Session(context.Background(), id)
	found, _ := m.node.records.Load(id)
	record, _ := found.(checkpoint.Record)
	return checkpoint.Row{Record: record, Session: id, Pool: s.Pool, Home: s.Home, Epoch: s.Epoch, Owner: s.Owner.Node}, err == nil
}

func (m sharedMemories) SetMemory(ctx context.Context, id driver.SessionID, epoch uint64, from checkpoint.Hash, next checkpoint.Record) error {
	s, err := m.node.Session(ctx, id)
	if err != nil {
		return err
	}
	if s.Epoch != epoch {
		return errdefs.New(errdefs.Fenced, "the session has another epoch")
	}
	found, _ := m.node.records.Load(id)
	record, _ := found.(checkpoint.Record)
	if record, err = record.Replace(id, from, next); err == nil {
		m.node.records.Store(id, record)
	}
	return err
}

// tell has a session say a text.
func (r *rig) tell(tool string, id driver.SessionID, text string) (h heard, err error) {
	result, err := r.do(r.Context(), driver.Request{Tool: tool, Session: id, Payload: []byte(text)})
	if err == nil {
		err = msgpack.Unmarshal(result, &h)
	}
	return h, err
}

// leave ends a host as an upgrade does, which replaces the workers of the named pools.
func (r *rig) leave(replaced ...string) error {
	r.Handover().FinishCallsOf(replaced)
	r.Handover().Leave()
	r.hasLeft = true
	return r.stop()
}

// sleepAfter lets the memory of a session sleep after so long.
func sleepAfter(d time.Duration) func(*host.Config) {
	return func(c *host.Config) { c.Pools[0].Memory.SleepAfter = d }
}

func (a answered) End() error { return a.err }

// Rows lists none, so that no session is spread.
func (sharedMemories) Rows() []checkpoint.Row { return nil }
