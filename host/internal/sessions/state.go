package sessions

import "github.com/snakepit-go/snakepit/host/driver"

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

	wasOpened    bool // a home has had the open hook or the restore hook, so the next home restores the session
	isTerminated bool // the session is being ended with its calls, and refuses further ones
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

// homeState says what a session's home holds of the session. Only the pool knows whether that worker is alive, so a
// home's death is no state: the next call finds the home dead, and records another.
type homeState int

const (
	homeNone    homeState = iota // the session isn't recorded, or is out of use here
	homeAwaited                  // it has no home, and has lost nothing: it's a copy, has moved here, or has left its home in order
	homeLost                     // the record names a worker that this host doesn't have

	homeNeedsHook // the home is recorded, and its open hook or restore hook is due
	homeReady     // the hook has run; no call has come yet, so nothing is lost with the home
	homeLive      // calls have reached the home

	homeInherited  // the home is an earlier host's, which may have died in a move; a restore hook asks the worker
	homeAwaitsLoad // the same for a session whose memory is there; its load asks the worker
	homeLacksHook  // the home holds something of the session, and its hook is still due
)

// event is what changes a state.
type event int

const (
	// The entry takes a record of the registry over, which has
	eventNewHome       event = iota // a worker that has nothing of the session
	eventOldHome                    // a worker of an earlier host
	eventOldMemoryHome              // such a worker, with the session's memory
	eventMissingHome                // a worker that isn't here
	eventNoHome                     // no worker, or one that the session has left in order
	eventFoundOpened                // and another host or an earlier call has made that record

	eventHookRan             // the open hook or the restore hook has succeeded, or the adapter has none
	eventCallStarted         // a call has reached the home
	eventLoadFoundRestored   // the worker says that an earlier host has run the restore hook
	eventLoadFoundUnrestored // it says that no host has
	eventDeparted            // the session has left its home in order; see depart.go

	eventTerminated
	eventExpired
	eventCloseBegun
	eventCloseOver // the registry has answered; after a failure the session goes on
	eventClosed
	eventDisowned
)

// after returns the state that follows an event. isLegal is false for an event that can't happen in this state,
// or that another has overtaken.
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
	s.state, isLegal = s.after(e)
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

// hasNothingToLose reports whether no worker holds anything of the session, and none has died with something.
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
