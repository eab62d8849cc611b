package plugin

import (
	"testing"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/adaptercode"
)

// TestAWorkerOfAnEarlierVersionIsKept has the fingerprint as a version wrote it that ran workers
// in folders of their own.
func TestAWorkerOfAnEarlierVersionIsKept(t *testing.T) {
	t.Parallel()
	const old = "98ff18c5311ef82e7a6bf902bd17e206"
	former := driver.Command{Path: "/usr/bin/python3", Args: []string{"-c", "run()", "/srv/tools.py"}, Env: []string{"PYTHONPATH=/srv"}}
	now := former
	now.Dir, now.Args, now.Former = "/srv", []string{"-c", "begin();run()", "/srv/tools.py"}, &former
	if !adaptercode.MatchesDigest(driver.Spec{Command: now}, old) {
		t.Errorf("it's replaced; its former command is %s", adaptercode.Digest(driver.Spec{Command: former}))
	}
	elsewhere := now
	elsewhere.Dir, elsewhere.Former = "/data", nil
	for _, recorded := range []string{old, adaptercode.Digest(driver.Spec{Command: now})} {
		if adaptercode.MatchesDigest(driver.Spec{Command: elsewhere}, recorded) {
			t.Errorf("%s is kept, though it runs in another folder than the one that was chosen", recorded)
		}
	}
}

func TestAWorkerWithTheDefaultOfThreadsIsKeptInBothDirections(t *testing.T) {
	t.Parallel()
	released := adaptercode.DigestAsReleased(driver.Spec{Settings: driver.WorkerSettings{Threads: 1}})
	if !adaptercode.MatchesDigest(driver.Spec{}, released) || adaptercode.Digest(driver.Spec{}) != released {
		t.Error("an upgrade or a rollback would replace it")
	}
}
