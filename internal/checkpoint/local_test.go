package checkpoint_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/hosttest"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/checkpointtest"
)

func TestLocalKeepsTheContracts(t *testing.T) {
	t.Parallel()
	hosttest.TestRegistry(t, func(*testing.T) driver.Registry { return checkpoint.NewLocal(0) })
	hosttest.TestProcessRegistry(t, func(*testing.T) driver.ProcessRegistry { return checkpoint.NewLocal(0) })
	hosttest.TestStateRegistry(t, func(*testing.T) hosttest.SessionsWithState { return checkpoint.NewLocal(0) })
	checkpointtest.TestRegistry(t, func(_ *testing.T, maxSessions int) checkpointtest.Sessions { return checkpoint.NewLocal(maxSessions) })
}
