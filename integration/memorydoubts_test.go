//go:build integration && linux

package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// doubtedJob is a sync call with a key whose host was killed between the tool's end and its checkpoint.
type doubtedJob struct {
	*diaryHost
	doors     doors
	token     string
	workerPID int
}

func newDoubtedJob(t *testing.T) doubtedJob {
	t.Helper()
	p, address := newPlace(t), program.FreeAddress(t)
	h := p.diaryHost(t, "pool_size=1", "session_durability=sync", "orphan_grace=1m", "http_listen="+address)
	j := doubtedJob{diaryHost: h, doors: p.doorsAt(address)}
	j.token = j.doors.token(t, "shop", "--data-dir", h.dataDir())
	j.doors.want(t, j.token, `POST /v1/tools/add {"entry": 1}`, "Snakepit-Session: ann", "200")
	j.workerPID = h.session(t, "other").read().PID
	args := fmt.Sprintf(`{"entry": 2, "begun": %q, "until": %q}`, filepath.Join(p.dir, "begun"), filepath.Join(p.dir, "end"))
	var calling sync.WaitGroup
	defer calling.Wait()
	calling.Go(func() {
		j.doors.ask(t.Context(), j.token, "POST /v1/tools/add_slow_to_save "+args, "Idempotency-Key: second", "Snakepit-Session: ann")
	})
	p.awaitFile(t, "begun")
	h.stop(t, syscall.SIGKILL)
	return j
}

func (j doubtedJob) letCheckpointsEnd(t *testing.T) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(j.place.dir, "end"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestJobWithoutItsCheckpointRunsUntilItsWorkerDies(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	j := newDoubtedJob(t)
	j.start(t)
	j.doors.want(t, j.token, "GET /v1/results/second", "Snakepit-Timeout: 100ms", "504…goes on")
	killWorker(t, j.workerPID)
	j.doors.want(t, j.token, "GET /v1/results/second", "Snakepit-Timeout: 30", "5…outcome_unknown…memory may lack")
}

func TestResultWhoseCheckpointFindsNoRoomIsUnknownUntilThereIsRoom(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	j := newDoubtedJob(t)
	withRoom := j.knobs
	j.knobs = append(j.knobs, "max_memory_store=1KiB")
	j.start(t)
	j.letCheckpointsEnd(t)
	j.doors.want(t, j.token, "GET /v1/results/second", "Snakepit-Timeout: 30", "5…outcome_unknown…memory may lack")
	j.stop(t, syscall.SIGKILL)
	j.knobs = withRoom
	j.start(t)
	eventually(t, "the job has no result", func() bool {
		return strings.HasPrefix(j.doors.ask(t.Context(), j.token, "GET /v1/results/second", "Snakepit-Timeout: 30"), "200 application/json 2")
	})
	killWorker(t, j.workerPID)
	j.doors.want(t, j.token, "POST /v1/tools/read", "Snakepit-Session: ann", `200…[1,2]…"loss":null`)
}
