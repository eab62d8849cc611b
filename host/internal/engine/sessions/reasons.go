package sessions

import (
	"context"
	"errors"
	"time"
)

// A Reason is why a session leaves its worker and stays on this node. [Lifecycle.Depart] takes any Reason.
//
// Unless keepsHome is set, the session is taken off its home, which then runs the close hook. With keepsHome, the stop
// hook ends the session's resources instead.
type Reason struct {
	turn      turnRule
	wait      slotWait
	save      saveRule
	homeEnds  bool // the worker is to end
	keepsHome bool

	stores, freesOwnWorker bool // see rules
}

// To add a Reason, add a row here, and call [Lifecycle.Depart] where the reason arises.
//
//nolint:gochecknoglobals // a table that never changes
var (
	// ForReplacement applies when a worker that is replaced or retired has to end: for max_memory, an outdated sandbox or
	// an upgrade.
	ForReplacement = Reason{turn: turnNext, wait: waitBriefly, save: saveMayFail, homeEnds: true}
	// forReload applies instead of ForReplacement if the worker may stay for a session whose save hook fails.
	forReload = Reason{turn: turnNext, wait: waitBriefly, save: saveUnlessWaived, homeEnds: true}
	// ForSleep applies when an unused session's memory is unloaded from its worker.
	ForSleep = Reason{turn: turnIfIdle, wait: waitBriefly, save: saveRequired}
	// ForBusyHome applies when a call has waited for its session's busy home while another worker is free. A Follower runs
	// the departure within that call's turn. It does so only for adapters without session hooks, so it needs no slot of
	// the busy home.
	ForBusyHome = Reason{turn: turnIfIdle, wait: waitBriefly, save: saveRequired}
	// ForStop applies when the host or the pool stops.
	ForStop = Reason{turn: turnUnlessInCall, wait: waitAsACall, save: saveMayFail, homeEnds: true, keepsHome: true, stores: true}
	// forDetach applies when the host leaves its workers to a next host, which may end them.
	forDetach = Reason{turn: turnUnlessInCall, wait: waitAsACall, save: saveSkipped, homeEnds: true, keepsHome: true}
	// forRest applies when a session that keeps its data has been idle for its time to live.
	forRest = Reason{turn: turnIfIdle, wait: waitBriefly, save: saveRequired, stores: true, freesOwnWorker: true}
	// forLastMajority applies instead of forRest when the cluster is about to lose its majority.
	forLastMajority = Reason{turn: turnIfIdle, wait: waitBriefly, save: saveLastRequired, stores: true, freesOwnWorker: true}
)

// A moveReason is why a session leaves this node, or its pool. Only a move accepts a moveReason, and Depart doesn't, since the saved
// bytes must go to the next owner. The session keeps its home until the registry has recorded that owner, and gets its
// close hook afterwards.
type moveReason struct {
	turn         turnRule
	wait         slotWait
	save         saveRule
	needsAllKeys bool // the move is refused if the checkpoint omits keys whose values can't be pickled
}

// To add a moveReason, add a row here, and call move.run where the reason arises.
//
//nolint:gochecknoglobals // a table that never changes
var (
	// forMoveByHand applies to a move that an operator has requested. Such a move can be called off.
	forMoveByHand = moveReason{turn: turnNext, wait: waitPatiently, save: saveUnlessWaived}
	// forDrain applies to the moves of a drain. It's forMoveByHand with needsAllKeys, because a finished drain reports
	// that nothing was lost.
	forDrain = moveReason{turn: turnNext, wait: waitPatiently, save: saveUnlessWaived, needsAllKeys: true}
	// forOtherPool applies when the session stays on this node, and goes to another pool.
	forOtherPool = moveReason{wait: waitPatiently, save: saveUnlessWaived, needsAllKeys: true}
	// forNodeStop applies when this node stops, or no longer has the session's pool.
	forNodeStop = moveReason{turn: turnNext, wait: waitPatiently, save: saveMayFail}
	// forSpreading applies when Spread moves a sleeping session before a call wakes it. The session has no home, so no
	// hook runs.
	forSpreading = moveReason{turn: turnIfIdle, wait: waitBriefly, save: saveRequired}
	// forRoom applies when this node has no room for the session's checkpoint.
	forRoom = moveReason{turn: turnNext, wait: waitBriefly, save: saveRequired, needsAllKeys: true}
	// forRoomAtEnd applies instead of forRoom when the worker is about to end. It accepts losses, since staying would lose
	// as much.
	forRoomAtEnd = moveReason{turn: turnIfIdle, wait: waitBriefly, save: saveMayFail}
)

// rules are what a departure follows once it has the session's turn. They come from a Reason or a moveReason.
type rules struct {
	wait     slotWait
	save     saveRule
	takesOff bool // the session is taken off its home before the close hook; otherwise the stop hook ends its resources
	homeEnds bool
	// stores says that no worker restores the session at once, so the save hook's result goes into a checkpoint. A session
	// without a memory gets an empty one for that.
	stores bool
	// freesOwnWorker also takes off a strict session without a restore hook, if its worker serves no other session. The
	// session's next call binds a new worker.
	freesOwnWorker bool
}

// Under these rules only the save hook runs, and the session stays in its worker. They have the limits of a stop.
//
//nolint:gochecknoglobals // a table that never changes
var (
	// toStoreInPlace applies to a backup and to a copy.
	toStoreInPlace = rules{wait: waitPatiently, save: saveLastRequired, stores: true}
	// toTryInPlace applies to the trial before an upgrade.
	toTryInPlace = rules{wait: waitBriefly, save: saveLastRequired}
)

func (r Reason) rules() rules {
	return rules{wait: r.wait, save: r.save, takesOff: !r.keepsHome, homeEnds: r.homeEnds, stores: r.stores, freesOwnWorker: r.freesOwnWorker}
}

func (r moveReason) rules() rules { return rules{wait: r.wait, save: r.save, stores: true} }

// turnRule says how a departure gets the turn of a session that is in use.
type turnRule int

const (
	turnNext         turnRule = iota // wait for the running calls, but go ahead of the waiting calls
	turnUnlessInCall                 // wait only for a checkpoint; if a call is running, the session stays
	turnIfIdle                       // take the turn only if it's free; otherwise the session stays
)

// errTooBusy says that the session is in use, and the turnRule doesn't allow waiting for it.
var errTooBusy = errors.New("the session is in use")

// takeTurn takes a session's turn exclusively, following rule. Errors: errTooBusy, or for turnNext those of
// Entry.TakeFirst.
func (l *Lifecycle) takeTurn(ctx context.Context, s *Entry, rule turnRule) error {
	const checkpointWait = 2 * time.Second
	if rule == turnNext {
		return s.TakeFirst(ctx)
	}
	// Also ask l.resumed: a call left running by an earlier host may not hold the turn yet.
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
	waitBriefly   slotWait = iota // wait ahead of queued calls, for homeSlotWait at most
	waitPatiently                 // wait ahead of queued calls, for as long as the context lasts
	waitAsACall                   // wait in line with the calls, for queue_timeout at most
)

// saveRule says whether the save hook runs, and what happens if the hook fails. Under every rule, the worker is killed if
// the hook doesn't stop after its time; see withSaveTime.
type saveRule int

const (
	saveSkipped      saveRule = iota
	saveMayFail               // after a failure, the session leaves without the hook's data; see markUnsaved
	saveUnlessWaived          // like saveRequired, unless move_without_save or a max_saved of 0 says otherwise
	saveRequired              // after a failure, the session stays
	saveLastRequired          // like saveRequired, with the wider limits of saveMayFail
)
