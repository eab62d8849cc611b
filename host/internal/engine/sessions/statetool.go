package sessions

import (
	"context"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessionstate"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// stateAccess names the session whose state a tool may read and write, and the session's epoch. Both come from the
// engine's own record of the tool's call. A session or epoch that the worker names is ignored.
type stateAccess struct {
	registry driver.StateRegistry
	session  driver.SessionID
	epoch    uint64
	ended    bool // the session has ended, and registry is the copy of its state for the close hook
}

// stateAccess returns the session and epoch of the tool that is calling GetState or SetState.
func (l *Lifecycle) stateAccess(ctx context.Context) (stateAccess, error) {
	r := l.registry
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

// GetState implements the host tool driver.StateGet. It returns the encoded state of the calling tool's session.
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
	state, err := a.registry.State(ctx, a.session)
	return driver.StateForTools(state), err
}

// SetState implements the host tool driver.StateSet. It applies the changes in args to the state of the calling tool's
// session, and returns the new version.
func (l *Lifecycle) SetState(ctx context.Context, args []byte) ([]byte, error) {
	a, err := l.stateAccess(ctx)
	if err != nil {
		return nil, err
	}
	changes, err := sessionstate.DecodeChanges(args, l.Concurrent(a.session))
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
