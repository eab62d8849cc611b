package takeover

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// maxTakeBacks is how many moves are written at a time, so that they share the log's syncs.
const maxTakeBacks = 256

// TakeBack gets back the sessions of this start's survivors from other nodes of the
// machine. Those neighbours get a lost node's sessions in order to adopt its workers. They can't
// adopt once the node's next start has the shim, and hold the sessions' calls meanwhile
// (awaitTakeBack).
//
// Only a session without a home is taken, and only at the epoch at which it had none: no call of
// it has run on the other node. It returns once no session of a survivor is between owners, or
// after ownershipWait.
func (v *Survivors) TakeBack(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, ownershipWait)
	defer cancel()
	pollWhile(ctx, ownershipPoll, func() bool { return len(v.kept) > 0 && v.takeBack(ctx) })
}

// takeBack makes one pass, and reports whether another is needed.
func (v *Survivors) takeBack(ctx context.Context) (again bool) {
	self, holds := v.Registry.Self()
	sessions, err := v.Registry.Sessions(ctx)
	if err != nil || !holds {
		return true
	}
	var moving errgroup.Group
	moving.SetLimit(maxTakeBacks)
	room, isTakeable := v.Engine.Room(), v.takeable()
	for _, s := range sessions {
		switch {
		case v.kept[s.Home] && s.Owner != self && !s.Local():
			again = true // the leader has yet to give it to a node
		case isTakeable(s) && v.kept[v.Registry.Left(s.ID).Home] && room[s.Pool] > 0:
			again = true
			room[s.Pool]--
			moving.Go(func() error {
				_, err := v.Registry.MoveSession(ctx, s.ID, s.Epoch, self)
				return err
			})
		}
	}
	if err := moving.Wait(); err != nil {
		v.Log.Debug("a session of the last host wasn't taken back", "error", err)
	}
	return again
}

// takeable returns the test whether a session was lost by this node, is with another node of the
// machine, and has had no home there.
func (v *Survivors) takeable() func(driver.Session) bool {
	neighbours, id, machine := map[string]bool{}, v.Registry.ID(), v.Machine
	for _, m := range v.Registry.Members() {
		neighbours[m.ID] = m.ID != id && m.Machine.Same(machine)
	}
	return func(s driver.Session) bool {
		return s.Home == "" && neighbours[s.Owner.Node] && v.Registry.Left(s.ID).Owner.Node == id
	}
}

// sessionsToJudge lists the sessions by which survivors are kept or ended. A session that may be
// taken back is shown as it was before it moved: with its last owner and home.
func (v *Survivors) sessionsToJudge(ctx context.Context) ([]driver.Session, error) {
	sessions, err := v.Registry.Sessions(ctx)
	isTakeable := v.takeable()
	for i, s := range sessions {
		if isTakeable(s) {
			lived := v.Registry.Lived(s.ID)
			sessions[i].Owner, sessions[i].Home = lived.Owner, lived.Home
		}
	}
	return sessions, err
}
