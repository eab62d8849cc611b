package durability

import "context"

// An Obstacle is a problem with a session's memory that keeps the session from moving to another worker.
type Obstacle int

// The values of Obstacle.
const (
	NoObstacle      Obstacle = iota
	LoadHasFailed            // another worker couldn't load the checkpoint in an earlier move
	KeysAreLeftOut           // the memory has a value that can't be pickled
	CheckpointsFail          // the last checkpoint has failed
)

// A Transfer moves a session's dict from the session's home worker, which is busy, to another worker of this host. If the
// session has no dict, there's nothing to save.
type Transfer struct {
	keeper *Keeper
	dict   *dict // nil if no worker of this host has a dict for the session
}

// Transfer returns the Transfer of a session's dict. It starts nothing, and doesn't allocate.
func (k *Keeper) Transfer(s Session) Transfer { return Transfer{k, k.dictOfSession(s)} }

// Obstacle returns the reason why the dict can't leave its worker now, or NoObstacle.
func (t Transfer) Obstacle() Obstacle {
	switch d := t.dict; {
	case d == nil:
	case d.failsElsewhere.Load():
		return LoadHasFailed
	case d.isClean() && len(d.keysLeftOut()) > 0:
		return KeysAreLeftOut
	case d.isFailing():
		return CheckpointsFail
	}
	return NoObstacle
}

// IsUnsaved reports whether the dict has changed since its last checkpoint.
func (t Transfer) IsUnsaved() bool { return t.dict != nil && !t.dict.isClean() }

// Seal makes sure that the recorded checkpoint includes all of the dict's changes. The dict stays in its worker until
// another worker has loaded that checkpoint. Calls that get a slot while Seal runs wait for the session's lock.
func (t Transfer) Seal(ctx context.Context) error {
	if t.dict == nil {
		return nil
	}
	return t.keeper.sealForMove(ctx, t.dict)
}

// SealInBackground runs Seal in a goroutine, and returns a channel that is closed when Seal has ended. Seal goes on even
// if the call that wants the move is cancelled, since cancelling Seal would count as a failed checkpoint.
func (t Transfer) SealInBackground() <-chan struct{} {
	sealed := make(chan struct{})
	seal := func() {
		defer close(sealed)
		_ = t.Seal(t.keeper.life) // The caller learns the outcome from Obstacle and IsUnsaved.
	}
	if !t.keeper.lifetime.Background(seal) {
		close(sealed)
	}
	return sealed
}

// Done adds the finished move to the count MemoryStats.Moves.
func (t Transfer) Done() { t.keeper.count.movesFromBusyHomes.Add(1) }

func (k *Keeper) sealForMove(ctx context.Context, d *dict) error {
	wait, cancel := context.WithTimeout(ctx, d.member.Pool().Config().QueueTimeout)
	defer cancel()
	m, err := k.lockAfterInherited(wait, d)
	if m == nil {
		return err
	}
	defer m.unlock()
	if len(d.closeToCalls()) > 0 {
		return errInUse
	}
	if err := m.seal(ctx, d, staysInWorker); err != nil {
		return err
	}
	if err := k.checkKeys(d.session()); err != nil {
		return err
	}
	d.isHandedOn.Store(true)
	return nil
}
