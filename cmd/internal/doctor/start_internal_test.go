package doctor

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/config"
)

func TestProfileIsSuggestedForAStartThatIsLongForThePoolsLimits(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		start, grace time.Duration
		profile      string
		warnings     int
	}{
		{time.Second, time.Millisecond, "standard", 0},
		{10 * time.Second, time.Second, "standard", 1},
		{10 * time.Second, time.Minute, "standard", 0},
		{40 * time.Second, time.Minute, "standard", 1},
		{40 * time.Second, time.Second, "model", 0},
	} {
		var found []Finding
		settings := config.Settings{StartTimeout: time.Minute, CancelGrace: c.grace, PoolProfile: c.profile}
		Doctor{Report: func(f Finding) { found = append(found, f) }}.profile(settings, c.start)
		if len(found) != c.warnings {
			t.Errorf("%+v: found %+v", c, found)
		}
	}
}
