//go:build integration && linux

package deploys_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestCancelledVersionGoesWhileAnOldCallRuns(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n", "--set=await_deploy=true")
	n.want("deploy "+s.code("one", "@tool\ndef long() -> None:\n    hold('end')"), "exit 0")
	long := s.begin(n.command("call", "long", "--timeout=10m"))
	s.eventually("the call runs", func() bool { return len(s.glob("end-*")) > 0 })
	second := s.begin(n.command("deploy", s.code("two", "")))
	s.eventually("the new version answers", func() bool { return strings.Contains(n.run("call", "version"), "two") })
	n.want("deploy --rollback", "exit 0…cancelled version=2")
	n.want("call version", "exit 0\none")
	s.has(second(), "exit 1…loses tools…long")
	s.write("end", "")
	s.has(long(), "exit 0")
}

func TestUpgradeDuringATrialLetsTheDeployEnd(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	t.Run("while the worker starts", func(t *testing.T) {
		t.Parallel()
		upgradeDuringATrial(t, "hold('go')")
	})
	t.Run("after its start", func(t *testing.T) {
		t.Parallel()
		upgradeDuringATrial(t, "import threading; threading.Timer(0.3, (site / 'go-late').touch).start()")
	})
}

func upgradeDuringATrial(t *testing.T, atImport string) {
	t.Helper()
	s := newSite(t)
	n := s.host("n", s.code("own", "")+"/snakepit.yaml")
	defer n.run("stop")
	deployed := s.begin(n.command("deploy", s.code("one", atImport)))
	s.eventually("the trial runs", func() bool { return len(s.glob("go-*")) > 0 })
	n.want("upgrade", "exit 0")
	n.want("call version", "exit 0\nown")
	s.write("go", "")
	s.has(deployed(), "exit 0")
	n.want("call version", "exit 0\none")
}
