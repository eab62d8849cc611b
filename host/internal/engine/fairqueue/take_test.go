package fairqueue_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
)

func TestFlowThatIsPassedOverKeepsItsTurn(t *testing.T) {
	t.Parallel()
	var q fairqueue.Queue[string]
	entries := map[string]*fairqueue.Entry[string]{}
	for name := range strings.FieldsSeq("a1 a2 b1 b2 b3 c1 H1") {
		entries[name] = &fairqueue.Entry[string]{Value: name, Class: fairqueue.Normal, Flow: fairqueue.FlowOf(name[:1], ""), Weight: 1}
		if name == "H1" {
			entries[name].Class = fairqueue.High
		}
		q.Push(entries[name])
	}
	q.Take(entries["b2"])
	var got []string
	for e := range q.InTurn {
		got = append(got, e.Value)
	}
	if want := "H1 a1 a2 c1 b1 b3"; strings.Join(got, " ") != want || q.Len() != len(got) {
		t.Errorf("got %v of %d, want %s", got, q.Len(), want)
	}
}
