package sessions

import (
	"context"
	"errors"
	"time"
)

// A Reason is why a session leaves its worker and stays on this node. [Lifecycle.Depart] takes any Reason.
//
// Unless the save hook is skipped, the session is taken off its home, and gets its close hook there. With saveSkipped
// it keeps its home, and the stop hook ends its resources. Adapters rely on that: a stop saves nothing.
type Reason struct {
	turn     turnRule
	wait     slotWait
	save     saveRule
	homeEnds bool // the worker ends, whatever becomes of the session
}

// A new Reason is a row here, and a call of [Lifecycle.Depart] where it arises.
//
//nolint:gochecknoglobals // a table that never changes
var (
	// ForReplacement is a reload, recycling, a smaller pool, an old sandbox or an upgrade.
	ForReplacement = Reason{turn: turnNext, wait: waitBriefly, save: saveMayFail, homeEnds: true}
	// ForSleep frees a worker of an unused session's memory.
	ForSleep = Reason{turn: turnIfIdle, wait: waitBriefly, save: saveRequired}
	// ForBusyHome moves a session whose call has waited for its home while another worker is free. A Follower departs
	// in the turn of that call, and only from an adapter without hooks, so it needs no slot of the busy home.
	ForBusyHome = Reason{turn: turnIfIdle, wait: waitBriefly, save: saveRequired}
	// ForStop is the end of the host, or of the pool.
	ForStop = Reason{turn: turnUnlessInCall, wait: waitAsACall, save: saveSkipped, homeEnds: true}
)

// A moveReason is why a session leaves this node. Only a move takes one, since the saved bytes must go to the next
// owner. The session keeps its home until the registry has that owner, and gets its close hook afterwards.
type moveReason struct {
	turn         turnRule
	wait         slotWait
	save         saveRule
	needsAllKeys bool // the session stays if its checkpoint lacks keys that can't be pickled
}

// A new moveReason is a row here, and a move.run where it arises.
//
//nolint:gochecknoglobals // a table that never changes
var (
	// forMoveByHand is an operator's move, which can be called off.
	forMoveByHand = moveReason{turn: turnNext, wait: waitPatiently, save: saveWithinLimits}
	// forDrain is a move by hand after which the status says that nothing was lost.
	forDrain = moveReason{turn: turnNext, wait: waitPatiently, save: saveWithinLimits, needsAllKeys: true}
	// forNodeStop is a move because the node stops, or loses the pool.
	forNodeStop = moveReason{turn: turnNext, wait: waitPatiently, save: saveMayFail}
	// forSpreading is the move of a sleeping session that a call is about to wake. It has no home, so no hook runs.
	forSpreading = moveReason{turn: turnIfIdle, wait: waitBriefly, save: saveRequired}
	// forRoom is the move of a session whose checkpoint this node has no room for.
	forRoom = moveReason{turn: turnNext, wait: waitBriefly, save: saveRequired, needsAllKeys: true}
	// forRoomAtEnd is forRoom from a worker that is about to end. It accepts losses, since staying would lose as much.
	forRoomAtEnd = moveReason{turn: turnIfIdle, wait: waitBriefly, save: saveMayFail}
)

// rules are what a departure follows once it has the session's turn. They come from a Reason or a moveReason.
type rules struct {
	wait     slotWait
	save     saveRule
	takesOff bool // the session is taken off its home before the close hook; otherwise the stop hook ends its resources
	homeEnds bool
}

func (r Reason) rules() rules {
	return rules{wait: r.wait, save: r.save, takesOff: r.save != saveSkipped, homeEnds: r.homeEnds}
}

func (r moveReason) rules() rules { return rules{wait: r.wait, save: r.save} }

// turnRule says how a departure gets the turn of a session that is in use.
type turnRule int

const (
	turnNext         turnRule = iota // after the running calls, ahead of those that wait
	turnUnlessInCall                 // after a checkpoint; a session that runs a call stays
	turnIfIdle                       // at once, or the session stays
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
