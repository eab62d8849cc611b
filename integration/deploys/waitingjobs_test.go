//go:build integration && linux

package deploys_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testpostgres"
)

// withTool writes a folder that has one tool, and returns its name.
func (s *site) withTool(folder, tool string) string {
	s.write(folder+"/snakepit.yaml", "adapter: tools.py\n")
	s.write(folder+"/tools.py", "from snakepit import tool\n"+tool+"\n")
	return folder
}

func TestDeployRefusesCodeThatWaitingJobsDoNotFit(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n1", "--set=await_deploy=true")
	n.want("deploy "+s.withTool("one", "@tool\ndef index(n: int, fast: bool = False): ..."), "exit 0")
	n.want("submit index n=1 --id part-1 --after 1h", "exit 0")
	n.want("deploy "+s.withTool("renamed", "@tool\ndef index(part: int): ..."), `exit 1…"part-1"…no argument "n"…version 1 stays`)
	n.want("deploy "+s.withTool("gone", "@tool\ndef other(): ..."), `exit 1…"part-1"…the tool is gone`)
	n.want("deploy "+s.withTool("narrower", "@tool\ndef index(n: int): ..."), "exit 0…!warning")
	n.want("deploy "+s.withTool("late", "@tool(cron='30 25 * * *')\ndef index(n: int = 0): ..."), "exit 1…the tool index…is wrong…25")
	n.want("deploy --protect-sessions=false renamed", `exit 0…warning…"part-1"`)
}

func TestDeclaredScheduleRunsOnceInAClusterAndGoesWithItsCode(t *testing.T) {
	slow.System(t)
	t.Parallel()
	s := newSite(t)
	nodes := s.threeNodes("--set=await_deploy=true", "--set=job_database="+testpostgres.Start(t).URL())
	nodes[0].want("deploy "+s.withTool("one", "@tool(every=2)\ndef tick(): ..."), "exit 0")
	var runs struct {
		Jobs []struct {
			Ended time.Time `json:"ended_at"`
		} `json:"jobs"`
	}
	began := time.Now().Add(-2 * time.Second)
	s.eventually("four runs", func() bool {
		s.check(json.Unmarshal([]byte(nodes[1].output("jobs", "--state", "done", "-o", "json")), &runs))
		return len(runs.Jobs) >= 4
	})
	if most := 2 + int(time.Since(began)/(2*time.Second)); len(runs.Jobs) > most {
		t.Errorf("it has run %d times, and was due %d times at most", len(runs.Jobs), most)
	}
	nodes[2].want("deploy "+s.withTool("two", "@tool\ndef other(): ..."), "exit 0")
	nodes[0].wantSoon("jobs show schedule:default:tick", "cancelled")
	if listed := nodes[1].output("jobs", "--prefix", "schedule:default:tick@"); strings.Count(listed, "done") < 4 {
		t.Errorf("its past runs are %s", listed)
	}
}
