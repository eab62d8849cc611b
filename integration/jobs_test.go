//go:build integration && linux

package integration_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const asJob = "Prefer: respond-async|Idempotency-Key: "

// heldJob returns the request for a call that runs until release is called.
func (d doors) heldJob(t *testing.T) (request string, release func()) {
	t.Helper()
	path := filepath.Join(d.dir, "released")
	return fmt.Sprintf(`POST /v1/tools/local_await {"path": %q}`, path), func() {
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func (d doors) awaitProgress(t *testing.T, token, id string) {
	t.Helper()
	eventually(t, "the job reports progress", func() bool { return strings.Contains(d.ask(t.Context(), token, "GET /v1/jobs/"+id), `"total":2`) })
}

func TestJobsWaitRunAndAreFollowedAndCancelled(t *testing.T) {
	t.Parallel()
	d := newOffice(t, "queue_timeout=10ms")
	ann, bob := d.token(t, "ann", "--max-requests", "4"), d.token(t, "bob")
	held, release := d.heldJob(t)
	const wait, events = "Prefer: wait=50", "Accept: text/event-stream"
	d.want(t, ann, held, asJob+"first", `202…"url":"/v1/jobs/first"`)
	d.awaitProgress(t, ann, "first")
	for _, c := range [][4]string{
		{ann, held, asJob + "first", "202…running"},
		{ann, "POST /v1/tools/who", asJob + "first", "409"},
		{ann, "POST /v1/tools/nobody", asJob + "none", "404"},
		{ann, held, asJob + "a/b", "202…queued…/v1/jobs/a%2Fb"},
		{ann, `POST /v1/tools/receipt {"paid": true}`, asJob + "file", "202…queued"},
		{ann, `POST /v1/tools/receipt {"paid": "?"}`, asJob + "wrong", "202…queued"},
		{ann, held, asJob + "fifth", "429…4 unfinished jobs"},
		{ann, "GET /v1/results/file", "Snakepit-Timeout: 10ms", "504…goes on"},
		{bob, held, asJob + "dropped", "202"},
		{bob, "DELETE /v1/jobs/dropped", "", "20"},
		{bob, "GET /v1/jobs/dropped", wait, `410…"may_have_run":false`},
		{bob, "GET /v1/jobs/first", "", "404"},
		{bob, "DELETE /v1/jobs/ann%2Ffirst", "", "404"},
		{ann, "DELETE /v1/jobs/first", "", "20"},
		{ann, "GET /v1/jobs/first", wait, `410…"may_have_run":true`},
		{ann, "GET /v1/jobs/first", wait, `410…"detail":"the job was cancelled"`},
		{ann, "GET /v1/jobs/first", events, `200…event: error…"status":410…"detail":"the job was cancelled"`},
		{bob, "GET /v1/jobs/dropped", events, `200…event: error…"status":410…"detail":"the job was cancelled"`},
	} {
		d.want(t, c[0], c[1], c[2], c[3])
	}
	release()
	for _, c := range [][3]string{
		{"GET /v1/jobs/a%2Fb", events + "|Last-Event-ID: 1", "200…id: 2\ndata: \"token:ann\"…event: done…!begun"},
		{"GET /v1/jobs/a%2Fb", wait, `200 application/json ["begun","token:ann"]`},
		{"DELETE /v1/jobs/a%2Fb", "", `200…"done"`},
		{"GET /v1/jobs/file", wait, "200 image/png"},
		{"GET /v1/jobs/wrong", wait, "422…$.paid"},
		{"POST /v1/tools/who", "Prefer: respond-async, wait=50", "200…token:ann"},
		{"GET /v1/jobs/file", events, "200…data: …event: done"},
		{`POST /v1/tools/count {"to": 2}`, "Idempotency-Key: gathered", "200 application/json [1,2]"},
		{"GET /v1/jobs/gathered", events, `200…event: error…"status":409…gathered its chunks`},
	} {
		d.want(t, ann, c[0], c[1], c[2])
	}
}

func TestRunningAndWaitingJobsOutliveAnUpgrade(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	d := newOffice(t)
	token := d.token(t, "ann", "--max-requests", "2")
	held, release := d.heldJob(t)
	d.want(t, token, strings.Replace(held, "}", `, "mib": 12}`, 1), asJob+"running", "202")
	d.awaitProgress(t, token, "running")
	d.want(t, token, held, asJob+"waiting", "202…queued")
	for range 2 {
		d.must(t, "upgrade")
		d.want(t, token, "GET /v1/jobs/running", "", `202…"state":"running"`)
		d.want(t, token, "GET /v1/jobs/waiting", "", "202…queued")
		d.want(t, token, held, asJob+"third", "429…unfinished")
	}
	release()
	d.want(t, token, "GET /v1/jobs/waiting", "Prefer: wait=50", `200 application/json ["begun","token:ann"]`)
	got := strings.ReplaceAll(d.ask(t.Context(), token, "GET /v1/jobs/running", "Prefer: wait=50"), " ", "")
	if !strings.Contains(got, `["begun","0","1","2","3","4","5","6","7","8","9","10","11","token:ann"]`) {
		t.Error(got)
	}
	d.must(t, "stop")
}

func TestHostToolThatReturnsARefusalRunsOnce(t *testing.T) {
	t.Parallel()
	d := newDoors(t)
	var runs atomic.Int64
	err := d.Offer(t.Context(), snakepit.HostTool{Name: "pay", Func: func(context.Context, []byte) ([]byte, error) {
		runs.Add(1)
		e := errdefs.New(errdefs.HostUnreachable, "the bank is away")
		e.RetryAfter = time.Millisecond
		return nil, e
	}})
	d.want(t, d.token(t), "POST /v1/tools/pay", "", `503…"may_have_run":true`)
	if err != nil || runs.Load() != 1 {
		t.Errorf("%d runs, %v", runs.Load(), err)
	}
}

func TestWaitingJobsOutliveMovesAndTheStopOfTheirNode(t *testing.T) {
	slow.Test(t)
	p := newPlace(t)
	var members []*member
	var nodes []steady
	for _, name := range []string{"n1", "n2", "n3"} {
		m := p.memberOn(t, name, seat{program.FreeAddress(t), name, p.adapter(t, "steady.py"), knobs("slots=2", "queue_timeout=50s")}, members...)
		members, nodes = append(members, m), append(nodes, p.steadyAt(t, name, m.server))
	}
	p.awaitThreeVoters(t)
	a := nodes[0]
	a.token = doors{place: p}.token(t, "shop", a.dataDir)
	const inSession, async, visits = "Snakepit-Session: s", "Prefer: respond-async", 8
	a.expect("200", "POST /v1/tools/who", inSession)
	a.expect("202", `POST /v1/tools/nap {"seconds": 2}`, async, inSession)
	for i := 1; i <= visits; i++ {
		a.expect("202", "POST /v1/tools/visit", async, inSession, fmt.Sprint("Idempotency-Key: visit-", i))
		a.expect("202", `POST /v1/tools/nap {"seconds": 0.5}`, async, inSession)
	}
	followed := a.meanwhile(func() {
		a.expect(fmt.Sprintf("data: %d\n", visits), fmt.Sprint("GET /v1/jobs/visit-", visits), "Accept: text/event-stream")
	})
	for _, to := range []*member{members[1], members[0], members[2]} {
		p.must(t, "sessions", "move", "shop/s", to.ID, a.dataDir)
	}
	p.must(t, "stop", nodes[2].dataDir)
	a.expect(fmt.Sprintf("200 %d\n", visits+1), "POST /v1/tools/visit", inSession, "Snakepit-Timeout: 50s")
	for i := 1; i <= visits; i++ {
		a.expect(fmt.Sprintf("200 %d\n", i), fmt.Sprint("GET /v1/jobs/visit-", i), "Prefer: wait=50")
	}
	followed()
}

func TestFetchedResultsGiveWayToThoseOfLaterJobs(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	m := p.memberOn(t, "n1", seat{program.FreeAddress(t), "n1", p.adapter(t, "steady.py"), knobs("result_memory=10MiB", "orphan_grace=10")})
	s := p.steadyAt(t, "n1", m.server)
	s.token = doors{place: p}.token(t, "shop", s.dataDir)
	const async, wait = "Prefer: respond-async", "Prefer: wait=50"
	for _, id := range []string{"first", "second"} {
		s.expect("202", "POST /v1/tools/large", async, "Idempotency-Key: "+id)
		s.expect("200", "GET /v1/jobs/"+id, wait)
	}
	s.upgrade()
	s.expect("202", "POST /v1/tools/large", async, "Idempotency-Key: third")
	s.expect("200", "GET /v1/jobs/third", wait)
	s.expect(`"state":"failed"`, "POST /v1/tools/large", async, "Idempotency-Key: first")
	s.expect("outcome_unknown", "GET /v1/jobs/second")
}

func TestProgressWithAnEndlessTotalIsReportedWithoutIt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	d := newOffice(t)
	token := d.token(t)
	d.want(t, token, "POST /v1/tools/local_endless", asJob+"a", "202")
	eventually(t, "the job reports progress", func() bool {
		return strings.Contains(d.ask(t.Context(), token, "GET /v1/jobs/a"), `{"done":1,"message":"counting","total":0}`)
	})
	d.want(t, token, "DELETE /v1/jobs/a", "", "20")
}

func TestCancelledJobEndsOnlyWhenItsToolHasStopped(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	d := newOffice(t, "cancel_grace=1m")
	token := d.token(t)
	held, release := d.heldJob(t)
	d.want(t, token, strings.Replace(held, "local_await", "local_stubborn", 1), asJob+"a", "202")
	d.awaitProgress(t, token, "a")
	d.want(t, token, "DELETE /v1/jobs/a", "", "202…running")
	release()
	d.want(t, token, "GET /v1/jobs/a", "Prefer: wait=50", "410")
}
