package sessionstate_test

import (
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/internal/engine/sessionstate"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type change = map[string]any

func decode(t *testing.T, c change, isConcurrent bool) ([]driver.StateChange, error) {
	t.Helper()
	args, err := msgpack.Marshal(map[string][]change{"changes": {c}})
	if err != nil {
		t.Fatal(err)
	}
	return sessionstate.DecodeChanges(args, isConcurrent)
}

func TestOnlyInAConcurrentSessionAWriteExpectsTheVersionThatWasRead(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		change                change
		isConcurrent, compare bool
		expected              uint64
	}{
		{change{"key": "k", "read": 3}, true, true, 3},
		{change{"key": "k", "read": 0}, true, true, 0},
		{change{"key": "k", "read": 3, "expected": 4}, true, true, 4},
		{change{"key": "k"}, true, false, 0},
		{change{"key": "k", "read": 3}, false, false, 0},
	} {
		got, err := decode(t, c.change, c.isConcurrent)
		if err != nil || got[0].Compare != c.compare || got[0].Expected != c.expected {
			t.Errorf("%+v gives %+v, %v", c, got, err)
		}
	}
}

func TestToolCannotChangeTheMarkOfALoss(t *testing.T) {
	t.Parallel()
	if _, err := decode(t, change{"key": driver.UnsavedKey}, false); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
		t.Errorf("the deletion gives %v", err)
	}
}
