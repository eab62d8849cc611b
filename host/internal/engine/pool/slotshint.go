package pool

import "github.com/snakepit-go/snakepit/proto/errdefs"

// withSlotsHint adds a hint to the error of a call that found no slot, if the pool's workers run
// their `async def` tools one at a time.
func (p *Pool) withSlotsHint(e *errdefs.Error) *errdefs.Error {
	if p.awaitsOnOneSlot.Load() {
		e.Hint = "the adapter has `async def` tools, but each worker has one slot and so runs one call at a time: " +
			"set `slots = 32` in the adapter's class, or the knob slots; `def` tools then run on threads"
	}
	return e
}
