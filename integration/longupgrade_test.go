//go:build integration && linux

package integration_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// gRPC gives a connection up after 20 s by default, and the upgrade leaves it in the socket's queue for longer.
func TestCommandsWaitForAnUpgradeThatTakesLong(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSteady(t, "upgrade_wait=10m")
	finish := s.upload()
	upgraded := s.meanwhile(s.upgrade)
	eventually(t, "the new process", func() bool { return len(s.hosts(t)) == 2 })
	s.expect("200", `POST /v1/tools/nap {"seconds": 2}`)
	called := s.meanwhile(func() {
		if got := s.must(t, "call", "nap", "seconds=0", s.dataDir); !strings.Contains(got, "awake") {
			t.Error(got)
		}
	})
	s.expect("200", `POST /v1/tools/nap {"seconds": 22}`)
	finish(1)
	upgraded()
	called()
}
