package node

import (
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestDrainedLeaderHandsOverOnlyToAVoterThatIsAlive(t *testing.T) {
	t.Parallel()
	o := cluster.Overview{ID: "self", Leader: "self"}
	for _, id := range []string{"drained", "self", "former leader", "silent", "alive"} {
		o.Members = append(o.Members, cluster.MemberOverview{Member: fsm.Member{ID: id, Status: fsm.StatusUp}, Voter: true})
	}
	o.Members[0].Status = fsm.StatusDraining
	renewals := map[string]time.Duration{"drained": 0, "self": 0, "silent": time.Second, "alive": 0}
	if got := nextLeader(o, renewals, renewedLately); got != "alive" {
		t.Errorf("it chooses %q", got)
	}
}

func TestOnlyTheLogHasTheTextOfAHookThatBlocksADrain(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	n := &Node{cfg: Config{Logger: hclog.New(&hclog.LoggerOptions{Output: &log})}}
	hook := errdefs.New(errdefs.PythonException, "OSError: hunter2")
	hook.Exception = &errdefs.Exception{Type: "OSError", Traceback: "in on_session_save"}
	report := n.reportUnmoved(1, errdefs.Wrap(errdefs.Conflict, hook, "the session stays"))
	if strings.Contains(report, "hunter2") || !strings.Contains(report, "OSError") || !strings.Contains(log.String(), "hunter2") {
		t.Errorf("report %q, log %q", report, log.String())
	}
}
