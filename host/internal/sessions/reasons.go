package sessions

// A reason is why a session leaves its worker. It's a row of rules, which departure.run follows.
//
// The rows differ because adapters rely on that: a stop saves nothing, and the close hook of a move comes after the
// registry has the new owner.
type reason struct {
	save saveRule
	wait slotWait
	// takesOff says that the session stays on this node, and is taken off its home before the close hook. Otherwise
	// it keeps its home for now, and the stop hook ends its resources.
	takesOff bool
	// homeEnds says that the worker ends, whatever becomes of the session.
	homeEnds bool
}

// The reasons.
//
//nolint:gochecknoglobals // a table that never changes
var (
	forReplacement = reason{save: saveMayFail, wait: waitBriefly, takesOff: true, homeEnds: true} // a reload, recycling, a smaller pool, an upgrade
	forSleep       = reason{save: saveRequired, wait: waitBriefly, takesOff: true}
	forMoveByHand  = reason{save: saveWithinLimits, wait: waitPatiently}          // an operator's command, which can be called off
	forNodeStop    = reason{save: saveMayFail, wait: waitPatiently}               // a move because the node stops, or loses the pool
	forStop        = reason{save: saveSkipped, wait: waitAsACall, homeEnds: true} // the host stops, or the pool is removed
)

// saveRule says whether the save hook runs, and what its failure means.
type saveRule int

const (
	saveSkipped      saveRule = iota
	saveMayFail               // the session goes on without what was to be saved
	saveWithinLimits          // the same, but the session stays if the cause is save_timeout or max_saved
	saveRequired              // the session stays
)

// slotWait says how the hooks wait for a slot of a busy home. The session's calls wait meanwhile.
type slotWait int

const (
	waitBriefly   slotWait = iota // ahead of waiting calls, for homeSlotWait; then the departure is postponed
	waitPatiently                 // ahead of waiting calls, for as long as the context lasts
	waitAsACall                   // in line, for queue_timeout at most
)
