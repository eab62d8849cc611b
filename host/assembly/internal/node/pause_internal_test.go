package node

import (
	"errors"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/cluster"
)

// TestPauseIsOneThatTheRegistryTakes: upgrade_wait may be longer than any pause. Without one,
// other nodes would take the sessions at once.
func TestPauseIsOneThatTheRegistryTakes(t *testing.T) {
	t.Parallel()
	registry, err := cluster.Open(t.Context(), cluster.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	var n Node
	n.self.Store(registry)
	if err := errors.Join(n.Pause(t.Context(), time.Hour), registry.Close()); err != nil {
		t.Error(err)
	}
}
