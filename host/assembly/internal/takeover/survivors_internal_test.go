package takeover

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// A frozen survivor may be running a call of any of its sessions, so all must belong to this
// start.
func TestFrozenSurvivorGoesOnOnlyWhereAllOfItsSessionsAreThisStarts(t *testing.T) {
	t.Parallel()
	self, last, other := driver.Owner{Node: "me", Incarnation: 9}, driver.Owner{Node: "me", Incarnation: 7}, driver.Owner{Node: "other", Incarnation: 8}
	here, back, theirs := driver.Session{ID: "here", Owner: self, Home: "w"}, driver.Session{ID: "back", Owner: self}, driver.Session{ID: "theirs", Owner: other}
	stale := driver.Session{ID: "stale", Owner: last, Home: "w"}
	local := driver.Session{ID: "local", Owner: last, Home: "w", Availability: driver.AvailabilityLocal}
	elsewhere := driver.Session{ID: "back", Owner: self, Home: "v"}
	lived := func(id driver.SessionID) driver.Left {
		return map[driver.SessionID]driver.Left{"back": {Owner: last, Home: "w"}, "theirs": {Owner: last, Home: "w"}}[id]
	}
	for _, c := range []struct {
		name     string
		sessions []driver.Session
		want     ownership
	}{
		{"none", nil, notOwned},
		{"one of another worker", []driver.Session{{ID: "x", Owner: self, Home: "v"}}, notOwned},
		{"this start's", []driver.Session{here, back, local}, owned},
		{"the last start's", []driver.Session{here, stale}, undecided},
		{"the last start's, and then this one's", []driver.Session{stale, back}, undecided},
		{"one that never leaves", []driver.Session{local}, owned},
		{"another node's", []driver.Session{here, stale, theirs}, notOwned},
		{"one that lives elsewhere by now", []driver.Session{here, elsewhere}, notOwned},
	} {
		if got := ownershipOf("w", self, c.sessions, lived); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}
