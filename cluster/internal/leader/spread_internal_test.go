package leader

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

// settle applies planVotes until it has no more changes. Each letter is a member's zone, in upper case for a voter, and
// x is a drained member. The first member leads.
func settle(t *testing.T, members string) string {
	t.Helper()
	var seats []memberState
	for i, letter := range strings.Split(members, "") {
		zone := strings.ToLower(letter)
		seats = append(seats, memberState{id: strconv.Itoa(i), voter: letter != zone, leader: i == 0, ready: true, zone: zone, drained: zone == "x"})
	}
	for range len(seats) {
		for _, c := range planVotes(seats) {
			seats[slices.IndexFunc(seats, func(s memberState) bool { return s.id == c.id })].voter = c.promote
		}
	}
	if changes := planVotes(seats); len(changes) > 0 {
		t.Errorf("%s never settles: %v", members, changes)
	}
	var zones []string
	for _, s := range seats {
		if s.voter {
			zones = append(zones, s.zone)
		}
	}
	slices.Sort(zones)
	return strings.Join(zones, "")
}

func TestVotesSpreadOverZonesAndLeaveDrainedNodes(t *testing.T) {
	t.Parallel()
	for members, want := range map[string]string{
		"AABc": "abc", "Aabc": "abc", "AAABBbccc": "aabbc", "AAAAAbbc": "aabbc", "AAAa": "aaa",
		"AXBb": "abb", "AXB": "abx", "AABx": "aab", "AABBXc": "aabbc",
	} {
		if got := settle(t, members); got != want {
			t.Errorf("%s gets the voters %s; want %s", members, got, want)
		}
	}
}
