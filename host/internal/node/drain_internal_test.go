package node

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/cluster"
)

func TestDrainedLeaderHandsOverOnlyToAVoterThatIsAlive(t *testing.T) {
	t.Parallel()
	o := cluster.Overview{ID: "self", Leader: "self"}
	for _, id := range []string{"drained", "self", "former leader", "silent", "alive"} {
		o.Members = append(o.Members, cluster.MemberOverview{Member: cluster.Member{ID: id, Status: cluster.StatusUp}, Voter: true})
	}
	o.Members[0].Status = cluster.StatusDraining
	renewals := map[string]time.Duration{"drained": 0, "self": 0, "silent": time.Second, "alive": 0}
	if got := nextLeader(o, renewals, renewedLately); got != "alive" {
		t.Errorf("it chooses %q", got)
	}
}
