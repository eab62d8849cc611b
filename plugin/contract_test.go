//go:build unix

package plugin_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/host/hosttest"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestLauncherKeepsTheContract(t *testing.T) {
	hosttest.TestLauncher(t, func(t *testing.T) hosttest.Contract {
		t.Helper()
		c := contractOf(t)
		c.Spec.Settings.Fork = true
		return c
	})
}

func TestLauncherOfExecutedWorkersKeepsTheContract(t *testing.T) {
	slow.Test(t)
	hosttest.TestLauncher(t, contractOf)
}

func contractOf(t *testing.T) hosttest.Contract {
	t.Helper()
	s := specFor(t, "../host/hosttest/testdata", "contract.py")
	s.Settings.Fork = false
	return hosttest.Contract{Launcher: launcher(t), Spec: s}
}
