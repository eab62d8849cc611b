package sessions

import (
	"context"
	"errors"
	"time"
)

// A Reason is why a session leaves its worker. It's a row of rules, which a departure follows.
//
// The rows differ because adapters rely on that: a stop saves nothing, and the close hook of a move comes after the
// registry has the new owner.
type Reason struct {
	turn turnRule
	wait slotWait
	save saveRule
	// takesOff says that the session stays on this node, and is taken off its home before the close hook. Otherwise
	// it keeps its home for now, and the stop hook ends its resources.
	takesOff bool
	// homeEnds says that the worker ends, whatever becomes of the session.
	homeEnds bool
	// needsAllKeys says that the session stays if its checkpoint lacks keys that can't be pickled.
	needsAllKeys bool
}

// The reasons. A new reason is a row here, and a call of [Lifecycle.Depart] where it arises.
//
//nolint:gochecknoglobals // a table that never changes
var (
	// ForReplacement is a reload, recycling, a smaller pool, an old sandbox or an upgrade.
	ForReplacement = Reason{turn: turnNext, wait: waitBriefly, save: saveMayFail, takesOff: true, homeEnds: true}
	// ForSleep frees a worker of an unused session's memory.
	ForSleep = Reason{turn: turnIfIdle, wait: waitBriefly, save: saveRequired, takesOff: true}
	// ForBusyHome is the move of a session whose call has waited for its home while another worker is free. Its adapter
	// has no hooks, so it needs no slot of that home.
	ForBusyHome = Reason{turn: turnOfCall, wait: waitBriefly, save: saveRequired, takesOff: true, needsAllKeys: true}
	// ForMoveByHand is an operator's move to another node, which can be called off.
	ForMoveByHand = Reason{turn: turnNext, wait: waitPatiently, save: saveWithinLimits}
	// ForDrain is a move by hand after which the status says that nothing was lost.
	ForDrain = Reason{turn: turnNext, wait: waitPatiently, save: saveWithinLimits, needsAllKeys: true}
	// ForNodeStop is a move because the node stops, or loses the pool.
	ForNodeStop = Reason{turn: turnNext, wait: waitPatiently, save: saveMayFail}
	// ForSpreading is the move of a sleeping session that a call is about to wake. It has no home, so no hook runs.
	ForSpreading = Reason{turn: turnIfIdle, wait: waitBriefly, save: saveRequired}
	// ForRoom is the move of a session whose checkpoint this node has no room for.
	ForRoom = Reason{turn: turnNext, wait: waitBriefly, save: saveRequired, needsAllKeys: true}
	// ForRoomAtEnd is that move from a worker that is about to end, with which the session would lose as much.
	ForRoomAtEnd = Reason{turn: turnIfIdle, wait: waitBriefly, save: saveMayFail}
	// ForStop is the end of the host, or of the pool.
	ForStop = Reason{turn: turnUnlessInCall, wait: waitAsACall, save: saveSkipped, homeEnds: true}
)

// turnRule says how a departure gets the turn of a session that is in use.
type turnRule int

const (
	turnNext         turnRule = iota // after the running calls, ahead of those that wait
	turnUnlessInCall                 // after a checkpoint; a session that runs a call stays
	turnIfIdle                       // at once, or the session stays
	turnOfCall                       // it has the turn of the waiting call that it's for, which may be shared
)

// errTooBusy says that a turnRule leaves a session alone.
var errTooBusy = errors.New("the session is in use")

// takeTurn takes a session's turn alone. Errors: errTooBusy, or for turnNext those of Entry.TakeFirst.
func (l *Lifecycle) takeTurn(ctx context.Context, s *Entry, rule turnRule) error {
	const checkpointWait = 2 * time.Second
	if rule == turnNext {
		return s.TakeFirst(ctx)
	}
	// A call of an earlier host may not have joined the turn yet.
	isInCall := func() bool { return s.Busy() || l.resumed.Has(s.id) }
	isTaken := s.TakeIfFree()
	if !isTaken && rule == turnUnlessInCall && s.UsesMemory() && !isInCall() {
		ctx, cancel := context.WithTimeout(ctx, checkpointWait)
		defer cancel()
		isTaken = s.TakeFirst(ctx) == nil
	}
	if !isTaken {
		return errTooBusy
	}
	if isInCall() {
		s.PassUnused()
		return errTooBusy
	}
	return nil
}

// slotWait says how the hooks wait for a slot of a busy home. The session's calls wait meanwhile.
type slotWait int

const (
	waitBriefly   slotWait = iota // ahead of waiting calls, for homeSlotWait
	waitPatiently                 // ahead of waiting calls, for as long as the context lasts
	waitAsACall                   // in line, for queue_timeout at most
)

// saveRule says whether the save hook runs, and what its failure means. Under each rule, a hook that doesn't
// stop after save_timeout costs its worker.
type saveRule int

const (
	saveSkipped      saveRule = iota
	saveMayFail               // the session goes on without what was to be saved
	saveWithinLimits          // the same, but the session stays if the cause is save_timeout or max_saved
	saveRequired              // the session stays
)
