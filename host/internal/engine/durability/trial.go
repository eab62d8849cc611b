package durability

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/snakepit-go/snakepit/host/internal/engine/sessionstate"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// trialCheckpoints is how many of a pool's newest checkpoints a Trial loads, however long that takes.
	trialCheckpoints = 5
	// trialLoadTime is how long a Trial begins the loads of further checkpoints.
	trialLoadTime = 10 * time.Second
	// trialSaveWait bounds the wait for pending checkpoints, which can't be taken while a long call runs.
	trialSaveWait = 3 * time.Second
	// trialStay is the stay (the id) of every dict that a Trial has a worker load.
	trialStay = 1
)

// Trial tests whether new code can load existing checkpoints. It has a worker outside any pool load them one at a time,
// and acts as that worker's ToolServer. A Trial saves nothing: a migration hook that writes the session's state changes
// only a copy.
type Trial struct {
	sessions  []driver.SessionID // those with a checkpoint on any node, in the order of their loads
	endsMarks bool               // a successful Load clears the session's mark as unloadable; see ChooseUnloadable
	keeper    *Keeper
	others    driver.ToolServer // serves the host tools that need no session
	loading   atomic.Pointer[trialLoad]
}

// trialLoad is the load of one session's checkpoint that a Trial is running. The worker can reach no other session.
type trialLoad struct {
	session driver.SessionID
	state   *sessionstate.Copy
	ticket  atomic.Pointer[checkpoint.Ticket] // nil until the worker has asked for the checkpoint
}

// NewTrial returns a Trial of a pool's checkpoints. It waits up to trialSaveWait for pending checkpoints.
func (k *Keeper) NewTrial(ctx context.Context, pool string, others driver.ToolServer) *Trial {
	t := &Trial{keeper: k, others: others}
	if k.store == nil {
		return t
	}
	k.awaitRecentChanges(ctx, pool, trialCheckpoints)
	rows := slices.DeleteFunc(k.records.Rows(), func(r checkpoint.Row) bool { return r.Pool != pool || r.Manifest.IsZero() })
	slices.SortFunc(rows, func(a, b checkpoint.Row) int {
		return cmp.Or(b.TakenAt.Compare(a.TakenAt), cmp.Compare(a.Session, b.Session))
	})
	// Copies of a session share one checkpoint, which needs to be loaded only once.
	rows = slices.CompactFunc(rows, func(a, b checkpoint.Row) bool { return a.Manifest == b.Manifest && a.Patch == b.Patch })
	// In the order of their hashes, the older checkpoints that get loaded in time are a sample of all ages.
	slices.SortFunc(rows[min(len(rows), trialCheckpoints):], func(a, b checkpoint.Row) int {
		return bytes.Compare(a.Manifest[:], b.Manifest[:])
	})
	for _, row := range rows {
		t.sessions = append(t.sessions, row.Session)
	}
	return t
}

// Sessions yields the sessions to load, the newest first. A Trial of new code leaves out the rest once the loop has
// taken trialLoadTime.
func (t *Trial) Sessions() iter.Seq[driver.SessionID] {
	return func(yield func(driver.SessionID) bool) {
		begun := time.Now()
		for i, id := range t.sessions {
			isLate := !t.endsMarks && i >= trialCheckpoints && time.Since(begun) >= trialLoadTime
			if isLate || !yield(id) {
				return
			}
		}
	}
}

// awaitRecentChanges takes checkpoints of a pool's dicts with unsaved changes now, and waits for them. The argument most
// limits their number. A Trial needs this because, with async durability, the dicts may hold objects that are in no
// checkpoint yet, and whose classes the new code lacks.
func (k *Keeper) awaitRecentChanges(ctx context.Context, pool string, most int) {
	changed := slices.DeleteFunc(k.dicts(), func(d *dict) bool { return d.member.Pool().Name() != pool || d.isClean() })
	awaitCheckpoints(ctx, changed[:min(len(changed), most)])
}

// awaitCheckpoints makes a checkpoint due now for each dict with unsaved changes. It blocks until each checkpoint is
// stored or refused by all nodes, but no longer than trialSaveWait.
func awaitCheckpoints(ctx context.Context, dicts []*dict) {
	ctx, cancel := context.WithTimeout(ctx, trialSaveWait)
	defer cancel()
	awaited := map[*dict]progress{}
	for _, d := range dicts {
		if !d.isClean() {
			awaited[d] = d.makeDue()
		}
	}
	for d, made := range awaited {
		for !d.isSaved(made) && d.lastStorage() != storedNowhere {
			if !sleep.For(ctx, lookEvery) {
				return
			}
		}
	}
}

// Load has a worker load a session's checkpoint, and drop it again. It returns no error if the session has ended
// meanwhile. After an error, isOfCode is true if the worker's code is at fault, and false if the store couldn't read the
// checkpoint.
func (t *Trial) Load(ctx context.Context, w driver.Worker, id driver.SessionID) (isOfCode bool, err error) {
	l := &trialLoad{session: id}
	err = t.load(ctx, w, l)
	if err == nil && t.endsMarks {
		t.keeper.noteLoadable(ctx, id)
	}
	if _, isOpen := t.keeper.records.Row(id); !isOpen || err == nil {
		return false, nil
	}
	ticket := l.ticket.Load()
	return ticket == nil || !ticket.IsUnreadable(), err
}

func (t *Trial) load(ctx context.Context, w driver.Worker, l *trialLoad) error {
	id := l.session
	state, err := t.keeper.registry.State(ctx, id)
	if err != nil {
		return err
	}
	l.state = sessionstate.NewCopy(state)
	t.loading.Store(l)
	defer t.loading.Store(nil)
	// The hook gets the lowest epoch, so its fencing token can't overrule the session's real owner.
	hook := driver.Invocation{
		ID: t.keeper.lifetime.NewCallID(), Tool: checkpoint.LoadTool, Payload: []byte{msgpcode.FixedMapLow}, // no arguments
		Session: id, Epoch: 1, Local: true, Identity: identity.Host,
	}
	hook.Deadline, _ = ctx.Deadline()
	run, err := w.Start(ctx, hook)
	if err != nil {
		return err
	}
	_, err = calls.ReadHookResult(ctx, run)
	drop(ctx, w, id, trialStay)
	return err
}

// ServeTool implements driver.ToolServer.
func (t *Trial) ServeTool(ctx context.Context, from driver.WorkerID, inv driver.Invocation) ([]byte, error) {
	l := t.loading.Load()
	switch {
	case l == nil:
	case inv.Tool == OpenTool:
		return t.open(l)
	case inv.Tool == HoldTool:
		return msgpack.Marshal(nil)
	case inv.Tool == driver.StateGet:
		state, _ := l.state.State(ctx, l.session) // Reading the in-memory copy can't fail.
		return sessionstate.Encode(state)
	case inv.Tool == driver.StateSet:
		return l.setState(ctx, inv.Payload)
	}
	inv.Session, inv.Epoch = "", 0
	return t.others.ServeTool(ctx, from, inv)
}

// open answers OpenTool. It reads the record anew, since the store may have removed the checkpoint that NewTrial saw.
func (t *Trial) open(l *trialLoad) ([]byte, error) {
	row, isOpen := t.keeper.records.Row(l.session)
	if !isOpen {
		return nil, driver.SessionNotFound(l.session)
	}
	ticket, err := t.keeper.store.Offer(row)
	if err != nil {
		return nil, err
	}
	l.ticket.Store(&ticket)
	return msgpack.Marshal(opened{Stay: trialStay, Manifest: basisOf(row), Socket: ticket.Socket, Ticket: ticket.Secret})
}

func (l *trialLoad) setState(ctx context.Context, args []byte) ([]byte, error) {
	const isConcurrent = false
	changes, err := sessionstate.DecodeChanges(args, isConcurrent)
	if err != nil {
		return nil, err
	}
	version, err := l.state.SetState(ctx, l.session, 0, changes...)
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(version)
}
