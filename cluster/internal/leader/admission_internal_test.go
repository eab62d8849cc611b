package leader

import (
	"errors"
	"testing"
)

// A log that others count on is never begun anew, so its node must know that they do.
func TestSecondMemberIsRecordedBeforeItJoins(t *testing.T) {
	t.Parallel()
	full, recorded := errors.New("the disk is full"), 0
	l := New(Config{SecondJoins: func() error { recorded++; return full }})
	l.sole = true
	for range 2 {
		if err := l.endSoleMembership(t.Context()); !errors.Is(err, full) {
			t.Errorf("it's let in with %v", err)
		}
	}
	full = nil
	for range 2 {
		if err := l.endSoleMembership(t.Context()); err != nil {
			t.Error(err)
		}
	}
	if recorded != 3 {
		t.Errorf("recorded %d times", recorded)
	}
}
