package durability

import (
	"context"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The names of the tools through which host and worker exchange a session's memory. proto/MEMORY.md specifies them.
const (
	OpenTool = checkpoint.ToolPrefix + "open"
	HoldTool = checkpoint.ToolPrefix + "hold"

	saveTool     = checkpoint.SaveTool
	confirmTool  = checkpoint.ToolPrefix + "confirm"
	withheldTool = checkpoint.ToolPrefix + "withheld"
	dropTool     = checkpoint.ToolPrefix + "drop"
	listTool     = checkpoint.ToolPrefix + "list"
)

// dropWait bounds the wait for a worker to drop a dict. A tool that holds Python's GIL can delay the worker's answer.
const dropWait = 2 * time.Second

// dictRequest is the argument of saveTool, confirmTool, withheldTool and dropTool.
type dictRequest struct {
	Session  driver.SessionID `msgpack:"session"`
	Stay     uint64           `msgpack:"stay"`
	Socket   string           `msgpack:"socket,omitempty"`
	Ticket   []byte           `msgpack:"ticket,omitempty"`
	Saved    []byte           `msgpack:"saved"`
	Number   uint64           `msgpack:"number,omitempty"`
	IsLast   bool             `msgpack:"is_last,omitempty"`
	HasLoss  bool             `msgpack:"has_loss,omitempty"`
	IsUnused bool             `msgpack:"is_unused,omitempty"`
	IsSync   bool             `msgpack:"is_sync,omitempty"`
	Call     string           `msgpack:"call,omitempty"`

	MaxPatch int    `msgpack:"max_patch,omitempty"`
	Base     uint64 `msgpack:"base,omitempty"`
	Attaches bool   `msgpack:"attaches,omitempty"`
	ReadsAll bool   `msgpack:"reads_all,omitempty"`
	Serial   uint64 `msgpack:"serial,omitempty"`
}

// takenCheckpoint is the result of saveTool, and the checkpoint that comes with a call's result.
type takenCheckpoint struct {
	IsInUse      bool   `msgpack:"is_in_use"` // a call that has asked for the dict is running, so no checkpoint was taken
	IsPartial    bool   `msgpack:"is_partial"`
	IsUnread     bool   `msgpack:"is_unread"`
	IsPatch      bool   `msgpack:"is_patch"`
	Serial       uint64 `msgpack:"serial"`
	Base         uint64 `msgpack:"base"`
	Patch        []byte `msgpack:"patch"`
	Microseconds uint64 `msgpack:"microseconds"`
}

// worker returns the dict's worker. If the worker is still being reattached, the method first waits until it's ready.
func (d *dict) worker(ctx context.Context) (driver.Worker, error) {
	w := d.member.Worker()
	if w == nil && d.member.Pool().AwaitStart(ctx, d.member) {
		w = d.member.Worker()
	}
	switch {
	case w != nil:
		return w, nil
	case ctx.Err() != nil:
		return nil, errdefs.Ended(ctx, "while the worker with the session's memory was reattached")
	}
	return nil, errdefs.New(errdefs.WorkerCrashed, "worker %s, which had the session's memory, has ended", d.member.ID())
}

// savedForRestore returns the save hook's result that the next checkpoint must have, or nil.
func (d *dict) savedForRestore() []byte {
	if d.savedForMove != nil {
		return d.savedForMove
	}
	return d.session().Saved()
}

// save has the worker send a checkpoint to the store. It returns errPatched if the worker has answered with a patch instead.
func (d *dict) save(ctx context.Context, w driver.Worker, t checkpoint.Ticket, readsAll bool) error {
	r := dictRequest{Session: d.id, Stay: d.stay, Socket: t.Socket, Ticket: t.Secret, Saved: d.savedForRestore(), Number: d.saves}
	unsaved, _ := d.unsaved()
	r.IsLast, r.IsUnused, r.HasLoss = d.isEnding.Load(), d.isUnused(), unsaved.missedHooks > 0
	r.IsSync, r.ReadsAll = d.settings().Sync, readsAll
	r.MaxPatch, r.Base, r.Attaches = d.maxPatch(), d.changes.base(), d.takesAttached()
	answer, err := ask(ctx, w, saveTool, r)
	if errdefs.ReasonOf(err) == errdefs.SessionNotFound {
		d.transition(dictMissing)
	}
	if err != nil {
		return err
	}
	var result takenCheckpoint
	_ = msgpack.Unmarshal(answer, &result) // The answer may be empty if a complete checkpoint went over the socket.
	if result.IsInUse {
		return errInUse
	}
	d.isPartial.Store(result.IsPartial)
	if !result.IsPatch {
		d.changes.startFrom(result.Serial, result.IsUnread)
		return nil
	}
	if r.MaxPatch == 0 {
		return errdefs.New(errdefs.Protocol, "the worker has answered with a patch, where the host takes none")
	}
	if !d.changes.add(&result, 0) {
		d.changes.forget() // A checkpoint that has come with a result meanwhile needn't have what this one has.
	}
	return errPatched
}

// confirmAttached tells the worker that the checkpoint which has come with its last result is recorded, unless it knows.
func (k *Keeper) confirmAttached(ctx context.Context, d *dict) {
	if serial, w := d.unconfirmed.Swap(0), d.member.Worker(); serial != 0 && w != nil {
		k.tell(ctx, w, confirmTool, dictRequest{Session: d.id, Stay: d.stay, Serial: serial})
	}
}

// confirm tells the worker that the dict's last checkpoint is recorded, and doesn't wait for an answer. A lost message is
// harmless: it only makes a later host wait for an unnecessary checkpoint; see Doubt.
func (k *Keeper) confirm(ctx context.Context, d *dict, w driver.Worker) {
	k.tell(ctx, w, confirmTool, dictRequest{Session: d.id, Stay: d.stay, Number: d.saves})
}

// tellWithheld tells the worker that a call's result won't be delivered to the caller.
func (k *Keeper) tellWithheld(ctx context.Context, d *dict, w driver.Worker, call string) {
	const wait = 250 * time.Millisecond // The caller's error is delayed this long if the worker doesn't read its lane.
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	k.tell(ctx, w, withheldTool, dictRequest{Session: d.id, Stay: d.stay, Call: call})
}

// tell sends a request to a worker, and discards the answer.
func (k *Keeper) tell(ctx context.Context, w driver.Worker, tool string, r dictRequest) {
	run, err := start(ctx, w, tool, r)
	if err == nil {
		k.lifetime.Go(func() { _, _ = calls.ReadResult(k.life, run, nil) })
	}
}

// awaitEnd waits up to pool.KillWait for the dict's worker to exit, after the connection to the worker has broken.
func (d *dict) awaitEnd(ctx context.Context) {
	if w := d.member.Worker(); w != nil {
		select {
		case <-w.Done():
		case <-time.After(pool.KillWait):
		case <-ctx.Done():
		}
	}
}

// drop tells the dict's worker to discard the dict, unless the dict is already lost.
func (d *dict) drop(ctx context.Context) {
	if w := d.member.Worker(); w != nil && !d.isLost() {
		drop(ctx, w, d.id, d.stay)
	}
}

// drop tells a worker to discard a dict. A failure only wastes the worker's RAM: no record names the dict, so no call can
// use it. The request isn't cancelled with ctx, so that a slow worker still gets it.
func drop(ctx context.Context, w driver.Worker, id driver.SessionID, stay uint64) {
	run, err := start(context.WithoutCancel(ctx), w, dropTool, dictRequest{Session: id, Stay: stay})
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, dropWait)
	defer cancel()
	_, _ = calls.ReadResult(ctx, run, nil)
}

// list asks a worker which dicts it has, and returns their stays (dict ids) by session.
func list(ctx context.Context, w driver.Worker) (stays map[driver.SessionID]uint64, err error) {
	result, err := ask(ctx, w, listTool, struct{}{})
	if err == nil {
		err = msgpack.Unmarshal(result, &stays)
	}
	return stays, err
}

// start sends a worker a request that doesn't occupy a call slot, and doesn't wait for the result. The request is marked
// as a stream, because otherwise it would be sent in the compact frame of a plain call, which queues behind the worker's
// other calls.
func start(ctx context.Context, w driver.Worker, tool string, args any) (driver.Running, error) {
	payload, err := msgpack.Marshal(args)
	if err != nil {
		return nil, err
	}
	return w.Start(ctx, driver.Invocation{ID: tool, Tool: tool, Payload: payload, Stream: true, Identity: identity.Host})
}

// ask sends a request to a worker, and waits for the result.
func ask(ctx context.Context, w driver.Worker, tool string, args any) ([]byte, error) {
	run, err := start(ctx, w, tool, args)
	if err != nil {
		return nil, err
	}
	m, err := calls.ReadResult(ctx, run, nil)
	if err != nil {
		run.Cancel(err)
	}
	return m.Payload, err
}
