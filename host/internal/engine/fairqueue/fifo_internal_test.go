package fairqueue

import (
	"slices"
	"testing"
)

func TestFIFOKeepsItsOrderUnderRemovals(t *testing.T) {
	t.Parallel()
	var f Fifo[int]
	links := make([]Link[int], 5)
	for i := range links {
		links[i].Value = i
		f.Push(&links[i])
	}
	var other Fifo[int]
	for _, i := range []int{0, 2, 4} {
		if other.Remove(&links[i]) || !f.Remove(&links[i]) || f.Remove(&links[i]) {
			t.Fatalf("removing %d", i)
		}
	}
	f.Push(&links[0])
	var got []int
	for l := f.Pop(); l != nil; l = f.Pop() {
		got = append(got, l.Value)
	}
	if !slices.Equal(got, []int{1, 3, 0}) || f.count != 0 {
		t.Errorf("got %v, %d left", got, f.count)
	}
}
