//go:build integration && unix

package releases_test

import (
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/internal/release"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// The second release has clusters, and rules below replicated.OldestLiveRules.
func TestNodeDoesNotRunUnderALeaderThatIsTooOld(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	old, today := versions(t, release.All()[1])
	old, today = inNewFolder(t, old, today)
	old.must(t, "n1", "cluster", "init-tls", "--dir", tlsDir(old, "n1"))
	leader := old.serve(t, "n1", nodeFlags(t, old, "n1")...)
	late := today.launch(t, "n2", joinFlags(t, today, "n2", leader, old.must(t, "n1", "cluster", "token"))...)
	defer time.AfterFunc(waitTime, late.kill).Stop()
	if err := late.wait(); err == nil || !strings.Contains(late.log.String(), "version 1.1 first") {
		t.Errorf("the node ends with %v, and names no step:\n%s", err, late.log.String())
	}
	leader.stop(t)
}
