//go:build unix

package plugin_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestLauncherKeepsTheContract(t *testing.T) {
	drivertest.TestLauncher(t, func(t *testing.T) drivertest.Contract {
		t.Helper()
		c := contractOf(t)
		c.Spec.Settings.Fork = true
		return c
	})
}

func TestLauncherOfExecutedWorkersKeepsTheContract(t *testing.T) {
	slow.Test(t)
	drivertest.TestLauncher(t, contractOf)
}

func contractOf(t *testing.T) drivertest.Contract {
	t.Helper()
	s := specFor(t, "../internal/driver/drivertest/testdata", "contract.py")
	s.Settings.Fork = false
	return drivertest.Contract{Launcher: launcher(t), Spec: s}
}
