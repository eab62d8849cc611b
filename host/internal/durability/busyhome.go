package durability

import "context"

// An Obstacle is a reason in a session's memory against a move to another worker.
type Obstacle int

// The obstacles.
const (
	NoObstacle      Obstacle = iota
	LoadHasFailed            // another worker couldn't load the checkpoint in an earlier move
	KeysAreLeftOut           // the memory has a value that can't be pickled
	CheckpointsFail          // the last checkpoint has failed
)

// A Transfer moves the dict that a session has now from its busy home to another worker of this host. The
// session may have no dict, and then there's nothing to save.
type Transfer struct {
	keeper *Keeper
	dict   *dict // nil: no worker here has one
}

// Transfer returns the Transfer of a session's dict. It starts nothing, and doesn't allocate.
func (k *Keeper) Transfer(s Session) Transfer { return Transfer{k, k.dictOfSession(s)} }

// Obstacle says why the dict can't leave its worker now.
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

// IsUnsaved reports whether the dict has changes that no checkpoint has.
func (t Transfer) IsUnsaved() bool { return t.dict != nil && !t.dict.isClean() }

// Seal records a checkpoint that has all of the dict. The dict stays in its worker until another worker has loaded
// that checkpoint. Calls that get a slot meanwhile wait for the session's lock.
func (t Transfer) Seal(ctx context.Context) error {
	if t.dict == nil {
		return nil
	}
	return t.keeper.sealForMove(ctx, t.dict)
}

// SealInBackground starts Seal, and returns a channel that is closed at its end. The checkpoint outlasts the
// call that has asked for it, since a cancel would count as a failed checkpoint.
func (t Transfer) SealInBackground() <-chan struct{} {
	sealed := make(chan struct{})
	seal := func() {
		defer close(sealed)
		_ = t.Seal(t.keeper.life) // Obstacle and IsUnsaved show the outcome.
	}
	if !t.keeper.lifetime.Background(seal) {
		close(sealed)
	}
	return sealed
}

// Done counts the move in [MemoryStats].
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
