package memorystore

import "testing"

func TestOnlyVotersCountForTheMajority(t *testing.T) {
	t.Parallel()
	up, down, stopping := Member{State: Up, IsVoter: true}, Member{State: Down, IsVoter: true}, Member{State: Stopping, IsVoter: true}
	pausing, spare, deadSpare := Member{State: Stopping, IsPausing: true, IsVoter: true}, Member{State: Up}, Member{State: Down}
	for i, c := range []struct {
		members []Member
		lacks   bool
	}{
		{[]Member{stopping}, false},
		{[]Member{up, deadSpare}, false},
		{[]Member{stopping, spare}, true},
		{[]Member{up, up, stopping}, false},
		{[]Member{up, pausing, down}, false},
		{[]Member{up, stopping, down}, true},
		{[]Member{up, up, down, deadSpare}, false},
		{[]Member{up, up, down, down, stopping, spare, spare}, true},
	} {
		if got := lacksMajority(c.members, "other"); got != c.lacks {
			t.Errorf("case %d: %t", i, got)
		}
	}
}
