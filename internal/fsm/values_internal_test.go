package fsm

import (
	"strconv"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestFullStateTakesTheUnsavedMarkOnceAllNodesAllowThat(t *testing.T) {
	t.Parallel()
	b := newBench()
	b.apply(t, SetFeatureLevel(replicated.FormRules-1, "c", 0))
	epoch := b.apply(t, openSession(named("a"), 10))[0].Session.Epoch
	set := func(key string) *errdefs.Error {
		return b.apply(t, SetState("a", epoch, []*snakepitv1.StateChange{{Key: key, Value: []byte{1}}}))[0].Err
	}
	for i := range maxKeys {
		if err := set(strconv.Itoa(i)); err != nil {
			t.Fatal(err)
		}
	}
	wantReason(t, set(driver.UnsavedKey), errdefs.PayloadTooLarge)
	full, _ := b.Session("a")

	b.apply(t, SetFeatureLevel(replicated.FormRules, "c", 0))
	if err := set(driver.UnsavedKey); err != nil {
		t.Errorf("the mark is refused: %v", err)
	}
	wantReason(t, set("one more"), errdefs.PayloadTooLarge)

	if err := b.apply(t, RestoreSession(WithUnsavedMark(full), 10, true))[0].Err; err != nil {
		t.Fatal(err)
	}
	if restored, _ := b.Session("a"); len(restored.Values) != maxKeys+1 || restored.Values[driver.UnsavedKey].Bytes == nil {
		t.Errorf("a backup restores %v", restored.Values)
	}
}
