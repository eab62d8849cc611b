package assembly

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// withWorkerCount are settings with one pool.
func withWorkerCount(size, most int) *settings {
	pool := config.Pool{Settings: config.Settings{PoolSize: size, MaxSize: most}}
	return &settings{loaded: &config.Config{Pools: []config.Pool{pool}}}
}

func TestWorkersThatNeedMoreFilesThanThereCanBeAreRefusedWithTheNumber(t *testing.T) {
	t.Parallel()
	err := withWorkerCount(100, 0).checkOpenFiles(128)
	if errdefs.ReasonOf(err) != errdefs.InvalidConfig || !strings.Contains(err.Error(), "100 workers need 648 open files, and this process may have 128") ||
		!strings.Contains(err.Error(), "LimitNOFILE=648") {
		t.Errorf("with 128 files: %v", err)
	}
	for _, enough := range []int{648, 1024, 0} { // zero: there's no limit
		if err := withWorkerCount(100, 0).checkOpenFiles(enough); err != nil {
			t.Errorf("with %d files: %v", enough, err)
		}
	}
}

func TestClientsGetTheFilesThatWorkersLeave(t *testing.T) {
	t.Parallel()
	s := withWorkerCount(2, 10)
	for limit, want := range map[int]int{1024: 916, 110: minClients} {
		if got := s.maxClients(limit); got != want {
			t.Errorf("of %d files %d are for clients, want %d", limit, got, want)
		}
	}
}
