package leader

import (
	"slices"
	"strconv"
	"testing"
)

// TestEveryPlanLeadsToAnOddNumberOfVoters goes through all clusters of up to seven
// nodes: any of them may vote, be ready and be lost.
func TestEveryPlanLeadsToAnOddNumberOfVoters(t *testing.T) {
	t.Parallel()
	all := [][]memberState{{{id: "0", voter: true, leader: true, ready: true}}}
	checkPlan(t, slices.Clone(all[0]))
	for id := range 6 {
		var larger [][]memberState
		for _, seats := range all {
			for _, s := range []memberState{{}, {ready: true}, {lost: true}, {voter: true}, {voter: true, ready: true}, {voter: true, lost: true}} {
				s.id = strconv.Itoa(id + 1)
				more := append(slices.Clone(seats), s)
				checkPlan(t, slices.Clone(more))
				larger = append(larger, more)
			}
		}
		all = larger
	}
}

func checkPlan(t *testing.T, seats []memberState) {
	t.Helper()
	before := slices.Clone(seats)
	for range 10 {
		changes := planVotes(seats)
		if len(changes) == 0 {
			checkRest(t, before, seats)
			return
		}
		for _, c := range changes {
			checkChange(t, before, seats, c)
		}
	}
	t.Fatalf("%+v: it never comes to rest", before)
}

// checkChange makes one change, and makes sure that it does no harm.
func checkChange(t *testing.T, before []memberState, seats []memberState, c voteChange) {
	t.Helper()
	had := majority(seats)
	for i := range seats {
		if seats[i].id != c.id {
			continue
		}
		if c.promote && (seats[i].voter || !seats[i].ready) || !c.promote && (seats[i].leader || !seats[i].voter) {
			t.Fatalf("%+v: %+v for %+v", before, c, seats[i])
		}
		seats[i].voter = c.promote
	}
	if had && !majority(seats) {
		t.Fatalf("%+v: %+v takes the majority away", before, c)
	}
}

func checkRest(t *testing.T, before []memberState, seats []memberState) {
	t.Helper()
	voters, spare := votersAndSpares(seats)
	n := len(voters)
	live := len(slices.DeleteFunc(slices.Clone(seats), func(s memberState) bool { return !s.ready }))
	if n == 2 || n > wantedVoters(len(seats)) && n > 1 || n < wantedVoters(live) || n%2 == 0 && len(spare) > 0 {
		t.Fatalf("%+v: rests at %+v", before, seats)
	}
	if len(spare) > 0 && slices.ContainsFunc(voters, func(s memberState) bool { return s.lost }) {
		t.Fatalf("%+v: a lost member keeps its vote in %+v", before, seats)
	}
	if had, _ := votersAndSpares(before); len(had) == 3 && n > 3 && live < 5 {
		t.Fatalf("%+v: dead members make the voters grow to %+v", before, seats)
	}
}

func majority(seats []memberState) bool {
	voters, alive := 0, 0
	for _, s := range seats {
		if s.voter {
			voters++
			if s.ready {
				alive++
			}
		}
	}
	return alive > voters/2
}

func TestMemberThatIsBeingReplacedMakesTheVotersNoMore(t *testing.T) {
	t.Parallel()
	for name, old := range map[string]memberState{"down": {}, "stopping": {ready: true, stopping: true}, "just killed": {ready: true, isSilent: true}} {
		old.id, old.voter = "c", true
		seats := []memberState{{id: "a", voter: true, leader: true, ready: true}, {id: "b", voter: true, ready: true}, old, {id: "d", ready: true}, {id: "e", ready: true}}
		if changes := planVotes(seats); len(changes) > 0 {
			t.Errorf("with a voter that is %s: %+v", name, changes)
		}
	}
}

func TestRemovalNeverBreaksTheMajority(t *testing.T) {
	t.Parallel()
	seats := []memberState{{id: "a", voter: true, leader: true, ready: true}, {id: "b", voter: true, ready: true}, {id: "c", voter: true}, {id: "d"}}
	if err := checkRemoval(seats, "c"); err != nil {
		t.Errorf("a dead voter of three: %v", err)
	}
	if err := checkRemoval(seats, "d"); err != nil {
		t.Errorf("one that doesn't vote: %v", err)
	}
	if err := checkRemoval(seats, "b"); err == nil {
		t.Error("without b, one of two voters would be alive")
	}
}
