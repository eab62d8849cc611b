package replicated_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/replicated"
)

func TestStartsShareNoClockThatWasSet(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		first := replicated.NewHolder("n", time.Hour)
		time.Sleep(time.Hour)
		next, setBack := replicated.NewHolder("n", 2*time.Hour), replicated.NewHolder("n", 2*time.Hour+time.Second)
		if first == next || !first.SharesClock(next) || first.SharesClock(setBack) {
			t.Errorf("%v, then %v or %v", first, next, setBack)
		}
	})
}
