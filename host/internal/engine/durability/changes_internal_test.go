package durability

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/checkpointtest"
)

func appending(serial, base uint64, kept int, text string) *takenCheckpoint {
	return &takenCheckpoint{IsPatch: true, Serial: serial, Base: base, Patch: []byte(checkpointtest.Appending(kept, text))}
}

func TestOnlyPatchesThatBuildOnTheLatestCheckpointCount(t *testing.T) {
	t.Parallel()
	const unknown = "(unknown)"
	for name, c := range map[string]struct {
		then []*takenCheckpoint
		want string
	}{
		"two in a row":               {[]*takenCheckpoint{appending(2, 1, 4, "-a"), appending(3, 2, 6, "-b")}, "base-a-b"},
		"one that changes nothing":   {[]*takenCheckpoint{{IsPatch: true, Serial: 2, Base: 1}}, "base"},
		"one is missing":             {[]*takenCheckpoint{appending(3, 2, 4, "-b"), appending(4, 3, 6, "-c")}, unknown},
		"the missing one comes late": {[]*takenCheckpoint{appending(3, 2, 6, "-b"), appending(2, 1, 4, "-a")}, unknown},
		"a whole one follows":        {[]*takenCheckpoint{appending(3, 2, 4, "-b"), appending(4, 0, 0, "new")}, "new"},
		"an older whole one":         {[]*takenCheckpoint{appending(3, 0, 0, "new"), appending(2, 0, 0, "old")}, "new"},
		"a whole one that copies":    {[]*takenCheckpoint{appending(2, 0, 4, "-a")}, unknown},
		"a whole one that is empty":  {[]*takenCheckpoint{{IsPatch: true, Serial: 2}}, unknown},
		"one that is too large":      {[]*takenCheckpoint{appending(2, 1, 4, strings.Repeat("x", checkpoint.MaxPatch))}, unknown},
	} {
		var all changes
		all.startFrom(1, false)
		for _, taken := range c.then {
			all.add(taken, 1)
		}
		got := unknown
		if patch, _, isKnown := all.take(); isKnown {
			got = checkpointtest.Apply(t, "base", patch)
		}
		if got != c.want || (all.base() == 0) != (got == unknown) {
			t.Errorf("%s: the checkpoint is %.20q with the base %d, want %q", name, got, all.base(), c.want)
		}
	}
}

func TestNoPatchBuildsOnACheckpointThatTheRecordMayLack(t *testing.T) {
	t.Parallel()
	var all changes
	all.startFrom(1, false)
	all.add(appending(2, 1, 4, "-a"), 1)
	if !all.include(progress{changes: 1}) || all.include(progress{changes: 2}) {
		t.Error("a checkpoint that came with a result includes its own call, and no later one")
	}
	all.take()
	all.forget()
	if all.add(appending(3, 2, 6, "-b"), 2) || all.include(progress{changes: 1}) {
		t.Error("a patch counts after a failed write")
	}
	if all.startFrom(0, false); all.base() != 0 {
		t.Error("a checkpoint without a serial is a base")
	}
}
