package formation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/fsm"
)

func newNodes(count int) (all []*profile) {
	for i := range count {
		all = append(all, &profile{Id: fmt.Sprint("id-", i), Name: fmt.Sprint("n", i), Address: fmt.Sprint("a", i), Expect: 3})
	}
	return all
}

func surveyOf(self *profile, others ...*profile) *survey {
	s := &survey{self: proto.CloneOf(self)}
	for _, p := range others {
		s.add(peer{profile: proto.CloneOf(p)})
	}
	return s
}

// Five nodes see random parts of each other, and act on answers that are out of date. Then all see all.
func TestExactlyOneNodeFoundsWhateverTheNodesSee(t *testing.T) {
	t.Parallel()
	const troubled, calm = 150, 150
	for seed := range uint64(200) {
		dice := rand.New(rand.NewPCG(seed, 0))
		nodes, surveys, founded := newNodes(5), make([]*survey, 5), 0
		for step := range troubled + calm {
			i := dice.IntN(len(nodes))
			self, s := nodes[i], surveys[i]
			switch {
			case self.GetMember() || s == nil:
			case len(s.members()) > 0:
				self.Pledge = pledgeTo(s.members()[0].profile, "")
			default:
				next, _ := s.decide()
				self.Pledge, self.Member = next.Pledge, next.Founded
				if next.Founded {
					founded++
				}
			}
			surveys[i] = surveyOf(self, slices.DeleteFunc(slices.Clone(nodes), func(*profile) bool { return step < troubled && dice.IntN(2) == 0 })...)
		}
		if founded != 1 {
			t.Fatalf("seed %d: %d clusters", seed, founded)
		}
	}
}

func TestNodeSaysWhyItFoundsNoCluster(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*survey){
		"2 of the 3 nodes":         func(s *survey) { s.peers = s.peers[:1] },
		"no majority of join":      func(s *survey) { s.silent = []string{"x", "y", "z"} },
		"may have a cluster":       func(s *survey) { s.strangers = []stranger{{"x", true, errWrongSecret}} },
		"is 3 here, and 5":         func(s *survey) { s.peers[0].Expect = 5 },
		"without bootstrap_expect": func(s *survey) { s.self.Expect = 0 },
		"two living nodes":         func(s *survey) { s.peers[0].Name, s.peers[0].Named = "n0", true },
		"n7 at a7 has the cluster": func(s *survey) { s.self.Pledge = &pledge{Id: "silent", Name: "n7", Address: "a7"} },
		"that n0 at a0 founds":     func(s *survey) { s.self.Pledge = &pledge{Id: "wiped", Name: "n1", Address: "a7"} },
		"that n2 at a2 founds":     func(s *survey) { s.peers[1].HasRegistry = true },
	} {
		nodes := newNodes(3)
		s := surveyOf(nodes[0], nodes...)
		change(s)
		if next, err := s.decide(); next.Founded || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestNewNodeReplacesOnlyItsFormerSelf(t *testing.T) {
	t.Parallel()
	rows := []fsm.Member{
		{ID: "left", Name: "n1", Address: "a1", Status: fsm.StatusLeft},
		{ID: "named", Name: "n1", Address: "a1"},
		{ID: "unnamed", Name: "a2", Address: "a2"},
		{ID: "twin-3", Name: "laptop", Address: "a3"},
		{ID: "twin-4", Name: "laptop", Address: "a4"},
	}
	for _, tc := range [][3]string{
		{"n1", "a1", "named"}, {"n1", "a3", "named"}, {"n2", "a2", "unnamed"}, {"laptop", "a4", "twin-4"}, {"laptop", "a9", ""}, {"n9", "a1", "refused"},
	} {
		got := ""
		p := &profile{Id: "new", Name: tc[0], Address: tc[1]}
		if former := formerSelf(slices.Clone(rows), p); former != nil {
			got = former.ID
		} else if checkAddress(rows, p) != nil {
			got = "refused"
		}
		if got != tc[2] {
			t.Errorf("%v: %q", tc, got)
		}
	}
}
