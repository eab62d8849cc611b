package durability

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// SealIdle takes the last checkpoints of idle sessions when this host exits and leaves its workers running for the next
// host. It skips the sessions that are running a call. Before each checkpoint it calls endResources, which ends the
// session's resources and reports whether they have ended.
func (k *Keeper) SealIdle(ctx context.Context, endResources func(driver.SessionID, *pool.Member) (haveEnded bool)) {
	isInCall := func(d *dict) bool { return d.session().Use(time.Now()).Running > 0 || k.sessions.HasResumedCall(d.id) }
	idle := slices.DeleteFunc(k.openDicts(), isInCall)
	err := forEach(unsavedFirst(idle), func(d *dict) error { return k.sealOrSave(ctx, d, endResources(d.id, d.member)) })
	if err != nil {
		k.log.Error("the host detaches without the last checkpoints of sessions", "error", err, "hint", timeHint)
	}
}

// sealOrSave seals a dict if isComplete says that the session's resources have ended. Otherwise the resources may still
// change the dict, so sealOrSave takes a checkpoint without sealing. An unsealed session is told of a loss if the next
// host ends its worker.
func (k *Keeper) sealOrSave(ctx context.Context, d *dict, isComplete bool) error {
	s := d.session()
	turn := turnWait{s.ReserveTurn(), time.Now().Add(restWait)}
	if err := turn.take(ctx); err != nil {
		return err
	}
	if !isComplete {
		return k.saveInTurn(ctx, s, d)
	}
	defer s.PassUnused()
	return k.seal(ctx, s, nil, "")
}
