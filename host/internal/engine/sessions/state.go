package sessions

import "github.com/snakepit-go/snakepit/internal/driver"

// This file has all states of a session on this node, and all changes between them.
//
//	phase   new ──record──▶ open ──TTL──▶ expired          any ──end──▶ closed
//	                         └───────────────┴──another owner──▶ moved
//
//	home, while the session is open
//
//	  awaited ─┐                      hook              call
//	  lost ────┼─ new home ─▶ needs hook ──────▶ ready ──────▶ live
//	  dead ────┘                                                ▲
//	                                       restore hook         │
//	  an earlier host's worker ─▶ inherited ────────────────────┤
//	                           └▶ awaits load ──── load ────────┤
//	                                   └─▶ lacks hook ── hook ──┘
//
//	  any home ──departure──▶ awaited

// state is where a session is in its life. Only Entry.transition changes it.
type state struct {
	phase  phase
	homeIs homeState

	wasOpened    bool // a home has run the open or restore hook, so the next home runs the restore hook
	isTerminated bool // Terminate is ending the session, so the session refuses new calls
	isClosing    bool // this host is taking the session out of the registry
}

// phase says whether this node serves a session.
type phase int

const (
	phaseNew     phase = iota // named by a call, not recorded yet
	phaseOpen                 // recorded
	phaseExpired              // its TTL has passed; the registry may not know yet
	phaseClosed               // removed from the table: the caller looks the id up again
	phaseMoved                // owned by another node
)

// homeState says what a session's home holds of the session. There is no state for a dead home, since only the pool knows
// whether a worker is alive: the next call finds the home dead, and records a new home.
type homeState int

const (
	homeNone    homeState = iota // the session isn't recorded yet, or has been closed or moved
	homeAwaited                  // no home yet, and nothing lost: the session is a copy, has moved here, or has departed
	homeLost                     // the record names a worker that this host doesn't have

	homeNeedsHook // the home is recorded, and its open hook or restore hook is due
	homeReady     // the open or restore hook has run, but no call yet, so the home's death would lose nothing
	homeLive      // calls have reached the home

	// The home is a worker of an earlier host, which may have died during a move. The restore hook asks the worker whether
	// it still holds the session.
	homeInherited
	// The home is a worker of an earlier host, and holds the session's memory. The load hook asks the worker whether the
	// restore hook has run.
	homeAwaitsLoad
	homeLacksHook // the home holds data of the session, but the open or restore hook is still due
)

// event is what changes a state.
type event int

const (
	// Entry.adopt applies the events of this group when it takes over a record from the registry.
	eventNewHome       event = iota // the record names a worker that holds no data of the session yet
	eventOldHome                    // the record names a worker of an earlier host
	eventOldMemoryHome              // the record names an earlier host's worker that still holds the session's memory
	eventMissingHome                // the record names a worker that this host doesn't have
	eventNoHome                     // the record names no worker, or a worker that the session has departed from
	eventFoundOpened                // another host or an earlier call made the record, so the session was opened before

	eventHookRan             // the open hook or the restore hook has succeeded, or the adapter has none
	eventCallStarted         // a call has reached the home
	eventLoadFoundRestored   // the worker says that an earlier host has run the restore hook
	eventLoadFoundUnrestored // the worker says that no host has run the restore hook
	eventDeparted            // the session was taken off its home in a planned departure; see depart.go

	eventTerminated
	eventExpired
	eventCloseBegun
	eventCloseOver // the attempt to remove the session from the registry has finished or failed
	eventClosed
	eventDisowned
)

// after returns the state that follows an event. isLegal is false if the event can't happen in this state, as when another
// event came first.
func (s state) after(e event) (next state, isLegal bool) {
	was, isInUse := s, s.phase != phaseClosed && s.phase != phaseMoved
	takesRecord := s.phase == phaseNew || s.phase == phaseOpen
	switch e {
	case eventNewHome:
		s.phase, s.homeIs, isLegal = phaseOpen, homeNeedsHook, takesRecord
	case eventOldHome:
		s.phase, s.homeIs, isLegal = phaseOpen, homeInherited, takesRecord
	case eventOldMemoryHome:
		s.phase, s.homeIs, isLegal = phaseOpen, homeAwaitsLoad, takesRecord
	case eventMissingHome:
		s.phase, s.homeIs, isLegal = phaseOpen, homeLost, takesRecord
	case eventNoHome:
		s.phase, s.homeIs, isLegal = phaseOpen, homeAwaited, takesRecord
	case eventFoundOpened:
		s.wasOpened, isLegal = true, s.phase == phaseOpen

	case eventHookRan:
		s.wasOpened, s.homeIs = true, homeLive
		if was.homeIs == homeNeedsHook {
			s.homeIs = homeReady
		}
		isLegal = was.homeIs == homeNeedsHook || was.homeIs == homeLacksHook || was.homeIs == homeInherited
	case eventCallStarted:
		s.homeIs = homeLive
		if was.homeIs == homeNeedsHook {
			s.homeIs = homeLacksHook
		}
		isLegal = was.homeIs == homeNeedsHook || was.homeIs == homeReady
	case eventLoadFoundRestored:
		s.homeIs, isLegal = homeLive, was.homeIs == homeAwaitsLoad
	case eventLoadFoundUnrestored:
		s.homeIs, isLegal = homeLacksHook, was.homeIs == homeAwaitsLoad
	case eventDeparted:
		s.homeIs, isLegal = homeAwaited, was.phase == phaseOpen && was.hasHome()

	case eventTerminated:
		s.isTerminated, isLegal = true, isInUse && !was.isTerminated
	case eventExpired:
		s.phase, isLegal = phaseExpired, isInUse
	case eventCloseBegun:
		s.isClosing, isLegal = true, isInUse
	case eventCloseOver:
		s.isClosing, isLegal = false, was.isClosing
	case eventClosed:
		s.phase, s.homeIs, isLegal = phaseClosed, homeNone, was.phase != phaseClosed
	case eventDisowned:
		s.phase, s.homeIs, isLegal = phaseMoved, homeNone, was.phase == phaseOpen || was.phase == phaseExpired
	}
	if !isLegal {
		return was, false
	}
	return s, true
}

// transition applies an event, and reports whether it was legal. If not, nothing changes. The session's mutex is held.
func (s *Entry) transition(e event) (isLegal bool) {
	wasOpen := s.phase == phaseOpen
	s.state, isLegal = s.after(e)
	if wasOpen && s.phase != phaseOpen && s.table.engine.Left != nil {
		s.table.engine.Left(s.id)
	}
	return isLegal
}

// note is transition for a caller that doesn't hold the session's mutex.
func (s *Entry) note(e event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.transition(e)
}

func (s state) hasHome() bool {
	return s.homeIs != homeNone && s.homeIs != homeAwaited && s.homeIs != homeLost
}

// hasNothingToLose reports whether the session can change workers without loss: no call has reached its current home, and
// no lost home took data with it.
func (s state) hasNothingToLose() bool {
	return s.homeIs == homeAwaited || s.homeIs == homeNeedsHook || s.homeIs == homeReady
}

// dueHook is the hook that must run before the session's next call; empty: none.
func (s state) dueHook() string {
	switch s.homeIs {
	case homeAwaited, homeLost, homeNeedsHook, homeLacksHook:
		if s.wasOpened {
			return driver.HookRestore
		}
		return driver.HookOpen
	case homeNone, homeReady, homeLive, homeInherited, homeAwaitsLoad:
	}
	return ""
}
