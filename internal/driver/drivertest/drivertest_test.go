package drivertest_test

import (
	"context"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
)

func TestFakeLauncherKeepsTheContract(t *testing.T) {
	t.Parallel()
	drivertest.TestLauncher(t, func(*testing.T) drivertest.Contract {
		l := &drivertest.Launcher{
			Tools:    drivertest.ContractTools(),
			OnLaunch: func(ctx context.Context, _ driver.Spec, _ int) error { return ctx.Err() },
		}
		return drivertest.Contract{Launcher: l}
	})
}

func TestFakeLauncherKeepsTheReattachersContract(t *testing.T) {
	t.Parallel()
	drivertest.TestReattacher(t, func(*testing.T) drivertest.Handover {
		l := &drivertest.Launcher{Tools: drivertest.ContractTools()}
		return drivertest.Handover{Launcher: l, Next: func(*testing.T) driver.Launcher {
			next := &drivertest.Launcher{Tools: drivertest.ContractTools()}
			next.Inherit(l)
			l = next
			return next
		}}
	})
}
