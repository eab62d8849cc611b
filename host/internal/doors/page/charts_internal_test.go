package page

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

func TestPointCountsPoolsThatComeAndGo(t *testing.T) {
	t.Parallel()
	before := []poolstatus.Pool{{Name: "back", Received: 50}, {Name: "stays", Received: 10}}
	now := []poolstatus.Pool{{Name: "back", Received: 1}, {Name: "new", Received: 2}, {Name: "stays", Received: 14}}
	if got := between(before, now, 1).Calls; got != 7 {
		t.Errorf("%v calls a second, want 7", got)
	}
}
