package cluster

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

func TestCachedLogGivesWhatItsLogHas(t *testing.T) {
	t.Parallel()
	c := &cachedLog{logStore: raft.NewInmemStore()}
	store := func(first, last, term uint64) {
		for index := first; index <= last; index++ {
			if err := c.StoreLog(&raft.Log{Index: index, Term: term}); err != nil {
				t.Fatal(err)
			}
		}
	}
	store(1, 40, 1)
	if err := c.DeleteRange(35, 40); err != nil { // as for a new leader that lacks these entries
		t.Fatal(err)
	}
	store(35, 36, 2)
	for index, term := range map[uint64]uint64{3: 1, 19: 1, 34: 1, 35: 2, 36: 2} {
		var got raft.Log
		if err := c.GetLog(index, &got); err != nil || got.Index != index || got.Term != term {
			t.Errorf("entry %d is %+v, %v; want term %d", index, got, err, term)
		}
	}
	if err := c.GetLog(37, &raft.Log{}); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("a deleted entry: %v", err)
	}
}
