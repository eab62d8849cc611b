package config_test

import (
	"slices"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/config"
)

func TestModelProfileFillsWhatItsPoolLeavesOpen(t *testing.T) {
	t.Parallel()
	c, err := file("start_timeout: 2m\npools:\n  ml: {adapter: x, pool_profile: model, start: fork}\n  web: {adapter: y}\n")
	if err != nil {
		t.Fatal(err)
	}
	ml, web := c.Pools[0], c.Pools[1]
	if ml.Settings.CancelGrace != 30*time.Second || ml.Origin("cancel_grace").String() != "from pool_profile" {
		t.Errorf("cancel_grace is %s, %s", ml.Settings.CancelGrace, ml.Origin("cancel_grace"))
	}
	if ml.Settings.StartTimeout != 2*time.Minute {
		t.Errorf("the profile has replaced the user's start_timeout by %s", ml.Settings.StartTimeout)
	}
	if web.Settings.CancelGrace != 500*time.Millisecond || c.CallTimeout != 30*time.Second || len(c.Warnings) > 0 {
		t.Errorf("beside the pool: %s, %s, %v", web.Settings.CancelGrace, c.CallTimeout, c.Warnings)
	}
}

func TestSettingThreadsToTheirDefaultNeedsNewWorkers(t *testing.T) {
	t.Parallel()
	unset, err := file("adapter: x\n")
	if err != nil {
		t.Fatal(err)
	}
	set, err := file("adapter: x\nblas_threads: 1\n")
	if err != nil {
		t.Fatal(err)
	}
	want := []config.Change{{Pool: "default", Knob: "blas_threads", Old: "default", New: "1", Effect: config.ByWorkers}}
	for _, old := range []*config.Config{unset, set.WithWorkersOf(unset, "default")} {
		if got := old.Changes(set); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
