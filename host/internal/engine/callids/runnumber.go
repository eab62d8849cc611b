package callids

import (
	"math/rand/v2"

	"github.com/snakepit-go/snakepit/internal/replicated"
)

// unclaimed is set in the number of a run without a claim. No ticket has this bit.
const unclaimed = 1 << 63

// runNumber tells a run from other runs of its id. It's the ticket of the run's claim, if there is one.
func runNumber(ticket uint64) uint64 {
	if ticket != 0 {
		return ticket
	}
	return unclaimed | rand.Uint64() //nolint:gosec // tells runs apart, protects nothing
}

// isReplaced reports whether the id's claim is for another run, as when an idempotent call has run again
// while this node was cut off. All nodes then answer with that run.
func (l *lookup) isReplaced(run uint64) bool {
	if !replicated.IsTicket(run) || run == l.held {
		return false
	}
	claim := l.knownClaim(l.key)
	isForARun := claim.Digest != 0 // claimInherited claims results that are there already, without a digest.
	return isForARun && claim.Ticket != run
}
