package checkpoint_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/checkpointtest"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
)

func TestLocalKeepsTheContracts(t *testing.T) {
	t.Parallel()
	drivertest.TestRegistry(t, func(*testing.T) driver.Registry { return checkpoint.NewLocal(0) })
	drivertest.TestProcessRegistry(t, func(*testing.T) driver.ProcessRegistry { return checkpoint.NewLocal(0) })
	drivertest.TestStateRegistry(t, func(*testing.T) drivertest.SessionsWithState { return checkpoint.NewLocal(0) })
	checkpointtest.TestRegistry(t, func(_ *testing.T, maxSessions int) checkpointtest.Sessions { return checkpoint.NewLocal(maxSessions) })
}
