package sessions

import (
	"context"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessionstate"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// stateAccess is the session whose state a tool may reach, and its epoch. Both are those of
// the call that the tool runs for, as the engine knows them. A session or epoch that the
// worker names doesn't count.
type stateAccess struct {
	registry driver.StateRegistry
	session  driver.SessionID
	epoch    uint64
	ended    bool // registry is the copy that the close hook of an ended session works on
}

// stateAccess returns the access of the tool that makes the call.
func (l *Lifecycle) stateAccess(ctx context.Context) (stateAccess, error) {
	r := l.can.States
	if r == nil {
		return stateAccess{}, errdefs.New(errdefs.Unimplemented, "this host's registry keeps no state of sessions")
	}
	if id, epoch := pool.LineageOf(ctx).Caller(); epoch != 0 {
		if kept := l.ended.find(id, epoch); kept != nil {
			return stateAccess{registry: kept, session: id, epoch: epoch, ended: true}, nil
		}
		return stateAccess{registry: r, session: id, epoch: epoch}, nil
	}
	e := errdefs.New(errdefs.InvalidArguments, "only a tool that runs in a session has its state")
	e.Hint = "call the tool in a session"
	return stateAccess{}, e
}

// GetState is the function of driver.StateGet.
func (l *Lifecycle) GetState(ctx context.Context, _ []byte) ([]byte, error) {
	a, err := l.stateAccess(ctx)
	if err != nil {
		return nil, err
	}
	if err := l.awaitEarlierWrites(ctx, a.session); err != nil {
		return nil, err
	}
	state, err := l.readState(ctx, a)
	if err != nil {
		return nil, err
	}
	l.stateReaders.noteRead(a.session)
	return sessionstate.Encode(state)
}

func (l *Lifecycle) readState(ctx context.Context, a stateAccess) (map[string]driver.StateValue, error) {
	if !a.ended {
		record, err := l.registry.Session(ctx, a.session)
		if err != nil {
			return nil, err
		}
		if record.Epoch != a.epoch {
			return nil, driver.EpochFenced(a.session, record.Epoch, a.epoch)
		}
	}
	return a.registry.State(ctx, a.session)
}

// SetState is the function of driver.StateSet.
func (l *Lifecycle) SetState(ctx context.Context, args []byte) ([]byte, error) {
	a, err := l.stateAccess(ctx)
	if err != nil {
		return nil, err
	}
	changes, err := sessionstate.DecodeChanges(args)
	if err != nil {
		return nil, err
	}
	version, err := l.stateWrites.run(ctx, a.session, func(ctx context.Context) (uint64, error) {
		return a.registry.SetState(ctx, a.session, a.epoch, changes...)
	})
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(version)
}
