package durability

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessionstate"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// trialCheckpoints is how many checkpoints of a pool a Trial has.
	trialCheckpoints = 5
	// trialSaveWait bounds the wait for the checkpoints of recent calls. A long call leaves no gap for one.
	trialSaveWait = 3 * time.Second
	// trialStay is the stay of each dict in a worker on trial.
	trialStay = 1
)

// Trial has workers that belong to no pool load checkpoints, one at a time. It's the ToolServer of those
// workers, and saves nothing: a migration hook works on a copy of its session's state.
type Trial struct {
	Sessions []driver.SessionID // those with the pool's newest checkpoints, on any node

	endsMarks bool // see ChooseUnloadable
	keeper    *Keeper
	others    driver.ToolServer // has the host tools that aren't about a session
	loading   atomic.Pointer[trialLoad]
}

// trialLoad is what the worker of a running load may read.
type trialLoad struct {
	session driver.SessionID
	state   *sessionstate.Copy
	ticket  atomic.Pointer[checkpoint.Ticket] // nil until the worker has asked for the checkpoint
}

// NewTrial chooses the checkpoints of a pool. It blocks for up to trialSaveWait.
func (k *Keeper) NewTrial(ctx context.Context, pool string, others driver.ToolServer) *Trial {
	t := &Trial{keeper: k, others: others}
	if k.store == nil || k.records == nil {
		return t
	}
	k.awaitRecentChanges(ctx, pool, trialCheckpoints)
	rows := slices.DeleteFunc(k.records.Rows(), func(r checkpoint.Row) bool { return r.Pool != pool || r.Manifest.IsZero() })
	slices.SortFunc(rows, func(a, b checkpoint.Row) int {
		return cmp.Or(b.TakenAt.Compare(a.TakenAt), cmp.Compare(a.Session, b.Session))
	})
	rows = slices.CompactFunc(rows, func(a, b checkpoint.Row) bool { return a.Manifest == b.Manifest }) // copies of a session
	for _, row := range rows[:min(len(rows), trialCheckpoints)] {
		t.Sessions = append(t.Sessions, row.Session)
	}
	return t
}

// awaitRecentChanges brings at most so many pending checkpoints forward. With async, the classes that the running version
// has added may be in no checkpoint yet.
func (k *Keeper) awaitRecentChanges(ctx context.Context, pool string, most int) {
	changed := slices.DeleteFunc(k.dicts(), func(d *dict) bool { return d.member.Pool().Name() != pool || d.isClean() })
	awaitCheckpoints(ctx, changed[:min(len(changed), most)])
}

// awaitCheckpoints makes the pending checkpoints of dicts due. It blocks until each is stored or refused by all
// nodes, for up to trialSaveWait.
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

// Load has a worker load a session's checkpoint, and drop it again. A session that has ended meanwhile is no error.
// isOfCode is false for an error of the store, which couldn't give the checkpoint to any code.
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
	state, err := t.keeper.can.States.State(ctx, id)
	if err != nil {
		return err
	}
	l.state = sessionstate.NewCopy(state)
	t.loading.Store(l)
	defer t.loading.Store(nil)
	// The lowest epoch is a fencing token with which the hook overrules no owner of the session.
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
		state, _ := l.state.State(ctx, l.session) // A copy can't fail.
		return sessionstate.Encode(state)
	case inv.Tool == driver.StateSet:
		return l.setState(ctx, inv.Payload)
	}
	inv.Session, inv.Epoch = "", 0
	return t.others.ServeTool(ctx, from, inv)
}

// open reads the record only now, since the store removes a checkpoint that a newer one has replaced.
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
	changes, err := sessionstate.DecodeChanges(args)
	if err != nil {
		return nil, err
	}
	version, err := l.state.SetState(ctx, l.session, 0, changes...)
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(version)
}
