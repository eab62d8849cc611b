//go:build integration && linux

package integration_test

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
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
	d := newOffice(t, "queue_timeout=10ms", "max_jobs=4")
	ann, bob := d.token(t, "ann"), d.token(t, "bob")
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
		{ann, held, asJob + "fifth", "429…max_jobs"},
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
		{"GET /v1/jobs/gathered", events, "404…/v1/results/KEY"},
	} {
		d.want(t, ann, c[0], c[1], c[2])
	}
}

func TestRequestWithAKeyRunsOnceWithAndWithoutThePreference(t *testing.T) {
	t.Parallel()
	s := newSteady(t)
	const visit, inSession, async = "POST /v1/tools/visit", "Snakepit-Session: s", "Prefer: respond-async"
	s.expect("200 1", visit, inSession, "Idempotency-Key: call")
	s.expect("200 1", visit, inSession, "Idempotency-Key: call", async)
	s.expect("202", visit, inSession, "Idempotency-Key: job", async)
	s.expect("200 2", visit, inSession, "Idempotency-Key: job")
	s.expect("409", "POST /v1/tools/who", "Idempotency-Key: job")
	s.expect("200 2", "GET /v1/results/job")
	for i := range 20 {
		key := fmt.Sprint("Idempotency-Key: race-", i)
		submitted := s.meanwhile(func() { s.expect("20", visit, inSession, key, async) })
		if got := s.answerTo(http.MethodPost, "/v1/tools/visit", http.NoBody, inSession, key); !strings.HasPrefix(got, "200") && !strings.HasPrefix(got, "409") {
			t.Error(got)
		}
		submitted()
		s.expect(fmt.Sprintf("200 %d\n", 3+i), visit, inSession, key)
	}
	s.expect("200 23", visit, inSession)
	s.expect("202", `POST /v1/tools/hold {"name": "a", "state": false}`, "Idempotency-Key: order", async)
	s.expect("202", `POST /v1/tools/hold {"state": false, "name": "a"}`, "Idempotency-Key: order", async)
	s.release()
	s.expect("404", "POST /v1/tools/absent", "Idempotency-Key: refused", async)
	s.expect("200", "POST /v1/tools/who", "Idempotency-Key: refused")
	if status := s.must(t, "status", "-o", "json", s.dataDir); strings.Contains(status, "call_not_found") {
		t.Errorf("the search for a job counts as a refused call: %s", status)
	}
}

// follow opens a job's stream, and returns a function that reads up to the next line with a text.
func (d doors) follow(t *testing.T, token, id string) (readUntil func(text string) string) {
	t.Helper()
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, d.URL+"/v1/jobs/"+id, http.NoBody)
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Accept", "application/x-ndjson")
	got, err := http.DefaultClient.Do(r) //nolint:bodyclose // The cleanup does.
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = got.Body.Close() })
	lines := bufio.NewReader(got.Body)
	return func(text string) (read string) {
		for {
			line, err := lines.ReadString('\n')
			if err != nil {
				t.Fatalf("the stream ends without %s after %.500s: %v", text, read, err)
			}
			if read += strings.ReplaceAll(line, " ", ""); strings.Contains(line, text) {
				return read
			}
		}
	}
}

func TestAcceptedJobsAndTheirFollowersOutliveUpgradesAndARestart(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	d := newOffice(t)
	token := d.token(t, "ann")
	held, release := d.heldJob(t)
	d.want(t, token, strings.Replace(held, "}", `, "mib": 12}`, 1), asJob+"running", "202")
	early := d.follow(t, token, "running")
	seen := early(`"chunk":"11 `)
	d.want(t, token, held, asJob+"waiting", "202…queued")
	for range 2 {
		d.must(t, "upgrade")
		d.want(t, token, "GET /v1/jobs/running", "", `202…"state":"running"`)
		d.want(t, token, "GET /v1/jobs/waiting", "", "202…queued")
	}
	late := d.follow(t, token, "running") // The worker has kept only its last chunks for the new host.
	release()
	chunkOf := regexp.MustCompile(`{"chunk":"(.*)"}`)
	for _, got := range []string{seen + early(`{"done":{}}`), late(`{"done":{}}`)} {
		var chunks []string
		for _, match := range chunkOf.FindAllStringSubmatch(got, -1) {
			chunks = append(chunks, match[1])
		}
		if all := strings.Join(chunks, " "); all != "begun 0 1 2 3 4 5 6 7 8 9 10 11 token:ann" {
			t.Errorf("a follower has got %s", all)
		}
	}
	d.want(t, token, "GET /v1/jobs/waiting", "Prefer: wait=50", `200 application/json ["begun","token:ann"]`)
	d.must(t, "jobs", "pause")
	d.want(t, token, "POST /v1/tools/who", asJob+"stored", "202")
	d.must(t, "stop")

	d = doors{d.place, observe(t, d.serve(t, d.adapter(t, "office.py"), append(knobs(), "--workers", "1", "-o", "json")...))}
	d.must(t, "jobs", "resume")
	d.want(t, token, "GET /v1/jobs/stored", "Prefer: wait=50", "200…token:ann")
	d.want(t, token, "GET /v1/jobs/waiting", "", `200 application/json ["begun","token:ann"]`)
}

func TestFollowerLearnsThatItsAttemptHasFailed(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	d := choreDoors(t)
	token, signal := d.token(t), filepath.Join(d.dir, "signal")
	d.want(t, token, fmt.Sprintf(`POST /v1/tools/flaky {"path": %q}`, signal), asJob+"a", "202")
	readUntil := d.follow(t, token, "a")
	readUntil(`"first"`)
	d.write(t, "signal", "")
	if got := readUntil(`"error"`); !strings.Contains(got, `"reason":"conflict"`) || strings.Contains(got, "chunk\":") {
		t.Error(got)
	}
	d.want(t, token, "GET /v1/jobs/a", "Prefer: wait=50", `200 application/json ["second","end"]`)
	d.want(t, token, "GET /v1/jobs/a", "Accept: text/event-stream|Last-Event-ID: 1", `200…event: error…"status":409…!"end"`)

	d.want(t, token, fmt.Sprintf(`POST /v1/jobs {"tool": "once", "arguments": {"path": "%s-2"}, "id": "c", "every": 1}`, signal), "", "202")
	eventually(t, "a later run fails", func() bool { return strings.Contains(d.ask(t.Context(), token, "GET /v1/jobs/c"), `"error"`) })
	d.want(t, token, "GET /v1/jobs/c", "Accept: application/x-ndjson", `200…{"chunk":"a"}…{"chunk":"b"}…{"done":{}}…!later`)

	d.want(t, token, "POST /v1/tools/doomed", "Prefer: respond-async, wait=50|Idempotency-Key: b", "500")
	d.want(t, token, "GET /v1/jobs/b", "Accept: application/x-ndjson", `200…{"chunk":1}…{"chunk":2}…{"error":`)
}

func TestJobOfEachKindOfGeneratorKeepsTheListOfItsChunks(t *testing.T) {
	t.Parallel()
	d := choreDoors(t)
	token := d.token(t)
	for _, tool := range []string{"count", "count_async", "count_in_batch"} {
		d.want(t, token, "POST /v1/tools/"+tool+` {"to": 3}`, "Prefer: respond-async, wait=50", "200 application/json [0,1,2]")
	}
}

func TestJobsOfOneCallerLeaveCallIDsToOthers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSteady(t, "max_call_ids=100")
	s.expect("200 1", "POST /v1/tools/visit", "Snakepit-Session: s", "Idempotency-Key: early")
	for range 300 {
		s.expect("200", "POST /v1/tools/who", "Prefer: respond-async, wait=50")
	}
	s.expect("200 2", "POST /v1/tools/visit", "Snakepit-Session: s", "Idempotency-Key: late")
	s.must(t, "stop", s.dataDir)
	token := s.token
	s = s.steadyAt(t, "n1", s.serve(t, s.dir+"/steady.py", append(knobs("max_call_ids=100"), "--workers", "1", "-o", "json", s.dataDir)...))
	s.token = token
	s.expect("200 3", "POST /v1/tools/visit", "Snakepit-Session: s", "Idempotency-Key: after a restart")
	s.expect("200 1", "POST /v1/tools/visit", "Snakepit-Session: s", "Idempotency-Key: early")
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

func TestCallThatCannotBeStoredIsAnsweredAtItsEndWithTheTimeOfAJob(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const async = "Prefer: respond-async"
	p := newPlace(t)
	impatient := knobs("slots=1", "pool_size=1", "queue_timeout=10ms", "call_timeout=100ms")
	node := p.steadyAt(t, "n1", p.memberOn(t, "n1", seat{program.FreeAddress(t), "n1", p.adapter(t, "steady.py"), impatient}).server)
	node.token = doors{place: p}.token(t, "shop", node.dataDir)
	first := node.hold("a", async)
	queued := node.meanwhile(func() { node.expect(`200 "awake"`, `POST /v1/tools/nap {"seconds": 0.3}`, async, "Idempotency-Key: k") })
	eventually(t, "the second call waits", func() bool {
		return strings.Contains(node.must(t, "status", "-o", "json", node.dataDir), `"queued": 1`)
	})
	node.expect("queue_timeout", "POST /v1/tools/who", "Snakepit-Timeout: 1m")
	node.release(first, queued)
	node.expect("404", "GET /v1/jobs/k")

	s := newSteady(t)
	s.expect("200 17825792", `POST /v1/tools/length {"text": "`+strings.Repeat("x", 17<<20)+`"}`, async)
}

func TestProgressWithAnEndlessTotalIsReportedWithoutIt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	d := newOffice(t)
	token := d.token(t)
	d.want(t, token, "POST /v1/tools/local_endless", asJob+"a", "202")
	eventually(t, "the job reports progress", func() bool {
		return strings.Contains(d.ask(t.Context(), token, "GET /v1/jobs/a"), `{"done":1,"total":0,"message":"counting"}`)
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
