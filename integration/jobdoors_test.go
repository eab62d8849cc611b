//go:build integration && linux

package integration_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// choreDoors is a host of chores.py with an HTTP listener.
func choreDoors(t *testing.T) doors {
	t.Helper()
	p := newPlace(t)
	return doors{p, observe(t, p.serve(t, p.adapter(t, "chores.py"), "--workers", "2", "--set", "http_listen=127.0.0.1:0", "-o", "json"))}
}

// wantOutput runs a command that must succeed, and looks for texts in its stdout and stderr.
func (d doors) wantOutput(t *testing.T, line string, texts ...string) {
	t.Helper()
	o := d.run(t, strings.Fields(line)...)
	if o.code != 0 || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(o.stdout+o.stderr, text) }) {
		t.Errorf("%s: got %+v, want %q", line, o, texts)
	}
}

func (d doors) wantNoStore(t *testing.T) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(d.dataDir(), "stored-jobs")); err == nil {
		t.Error("a host without jobs has made a store")
	}
	if _, page := d.get(t, "/metrics"); strings.Contains(page, "snakepit_jobs") {
		t.Error("a host without jobs has their metrics")
	}
}

func TestCommandLineSubmitsListsAndChangesJobs(t *testing.T) {
	t.Parallel()
	d := choreDoors(t)
	d.wantOutput(t, "jobs -o json", `"jobs": []`)
	d.wantFailure(t, "call_not_found", "jobs", "show", "a")
	d.wantFailure(t, "did you mean describe?", "submit", "descibe")
	d.wantNoStore(t)
	d.wantFailure(t, "cron", "submit", "user", "--cron", "often")

	id := strings.TrimSpace(d.must(t, "submit", "describe", "code=007", "--n", "5", "--session", "ann"))
	d.wantOutput(t, "result "+id, "'007' 5 b'' ann")
	d.wantOutput(t, "submit user --cron @daily --zone Asia/Tokyo --id nightly", "nightly\n")
	d.wantFailure(t, "conflict", "submit", "count", "to=1", "--id", "nightly")
	d.wantOutput(t, "submit count to=1 --after 2h --id nightly --replace -o json", `"tool": "count"`, `"due_at"`)
	d.wantOutput(t, "submit wait --id w")
	eventually(t, "the list has the progress", func() bool { return strings.Contains(d.must(t, "jobs", "--state", "running"), "3/10 <i>pages</i>") })
	d.wantOutput(t, "jobs --limit 2", "nightly", "the first 2")
	d.wantOutput(t, "jobs cancel w nightly", "job=w\ncancelled job=nightly")
	d.wantFailure(t, "cancelled", "result", "w")

	d.wantOutput(t, "submit need --id n path="+d.dir+"/there")
	d.wantFailure(t, "missing", "result", "n")
	d.wantOutput(t, "jobs show n", "failed", "1/1", "python_exception")
	d.write(t, "there", "")
	d.wantOutput(t, "jobs pause", "paused")
	d.wantOutput(t, "jobs retry n", "queued job=n")
	d.wantOutput(t, "jobs", "snakepit jobs resume")
	d.wantOutput(t, "jobs resume", "resumed")
	d.wantOutput(t, "result n", "found")
	d.wantFailure(t, "conflict", "jobs", "retry", "n")

	d.want(t, d.token(t, "shop"), `POST /v1/jobs {"tool": "user", "after": "1h"}`, "", "202")
	d.wantOutput(t, "jobs --caller shop", "shop/")
	d.wantOutput(t, "jobs cancel --caller shop", "jobs=1")
}

func TestHTTPStoresJobsForTheirCallers(t *testing.T) {
	t.Parallel()
	d := choreDoors(t)
	shop, other, narrow := d.token(t, "shop"), d.token(t, "other"), d.token(t, "narrow", "--tool", "count")
	operator := d.token(t, "ops", "--role", "operate")
	d.want(t, operator, "GET /v1/jobs", "", `200 application/json {"jobs":[]}`)
	d.want(t, shop, "GET /v1/jobs/a", "", "404")
	d.wantNoStore(t)
	const submit, wait, later = "POST /v1/jobs ", "Prefer: wait=50", `{"tool": "user", "id": "a/b", "at": "2100-01-01T01:00:00+01:00"}`
	for _, c := range [][4]string{
		{shop, submit + `{"tool": "describe", "arguments": {"code": "x", "data": "aGk="}}`, "Idempotency-Key: k|Snakepit-Session: s", `202…"id":"k"…"session":"s"`},
		{shop, "GET /v1/jobs/k", wait, `200 application/json "'x' 0 b'hi' shop/s"`},
		{shop, "GET /v1/results/k", "", `200 application/json "'x'`},
		{shop, submit + `{"tool": "user", "id": "u"}`, "", "202"},
		{shop, "GET /v1/jobs/u", wait, `200 application/json {"first":"Ann"}`},
		{narrow, submit + `{"tool": "user"}`, "", "403"},
		{narrow, submit + `{"tool": "count", "arguments": {"to": 2}, "id": "c"}`, "", "202"},
		{narrow, "GET /v1/jobs/c", wait, "200 application/json [0,1]"},
		{narrow, "GET /v1/jobs/c", "Accept: application/x-ndjson", `200…{"chunk":0}…{"chunk":1}…{"done":{}}`},
		{shop, submit + `{"tool": "user", "id": ".."}`, "", "422…address"},
		{shop, submit + `{"tool": "absent"}`, "", "404…tool_not_found"},
		{shop, submit + `{"tool": "user", "cron": "often"}`, "", "422"},

		{shop, submit + later, "", `202…"state":"queued"…"url":"/v1/jobs/a%2Fb"`},
		{shop, submit + later, "", "202"},
		{shop, submit + `{"tool": "wait", "id": "a/b"}`, "", "409"},
		{shop, "GET /v1/jobs/a%2Fb", "", `202…"id":"a/b"…"due_at":"2100-01-01T00:00:00Z"…"attempts":1`},
		{shop, "POST /v1/jobs/a%2Fb/retry", "", "409"},
		{other, "GET /v1/jobs", "", `200 application/json {"jobs":[]}`},
		{other, "DELETE /v1/jobs/a%2Fb", "", "404"},
		{other, "POST /v1/jobs/shop%2Fa%2Fb/retry", "", "404"},
		{shop, "GET /v1/jobs?limit=1", "", `200…"id":"a/b"…"next"…!"id":"k"`},
		{shop, "GET /v1/jobs?session=s&state=done", "", `200…"id":"k"…!"id":"u"`},
		{operator, "GET /v1/jobs?caller=shop", "", `200…"url":"/v1/jobs/shop%2Fa%2Fb"…!narrow`},
		{operator, "GET /v1/jobs/shop%2Fa%2Fb", "", `202…"id":"shop/a/b"`},

		{shop, `POST /v1/tools/count {"to": 1}`, "Idempotency-Key: a/b", "200"},
		{shop, "GET /v1/results/a%2Fb", "", "200 application/json [0]"},
		{shop, "GET /v1/jobs/a%2Fb", "", "202"},
		{shop, "DELETE /v1/jobs/a%2Fb", "", `200…"state":"cancelled"…"ended_at"`},
		{shop, "GET /v1/jobs/a%2Fb", "", "410"},
		{shop, "POST /v1/jobs/a%2Fb/retry", "", "202"},
		{shop, "GET /v1/jobs/a%2Fb", wait, `200…Ann`},

		{shop, submit + `{"tool": "need", "arguments": {"path": "/absent"}, "id": "n"}`, "", "202"},
		{shop, "GET /v1/jobs/n", wait, "500…python_exception…!Traceback"},
		{operator, "GET /v1/jobs/shop%2Fn", "", "500…Traceback"},
		{shop, "GET /v1/jobs?state=failed", "", `200…"error":{"reason":"python_exception"…!Traceback`},
	} {
		d.want(t, c[0], c[1], c[2], c[3])
	}
	d.must(t, "jobs", "pause")
	d.want(t, operator, "GET /v1/jobs", "", `200…"paused"`)
	for _, line := range []string{"snakepit_jobs_paused 1", `snakepit_jobs_ended_total{state="failed"} 1`} {
		d.awaitPage(t, "/metrics", http.StatusOK, line)
	}
}

func TestSubmissionsByHTTPGoOnThroughUpgrades(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSteady(t)
	sent := 0
	submitting := s.repeat(func(int) {
		sent++
		s.expect("202", `POST /v1/jobs {"tool": "who", "after": "1h"}`)
		s.expect("200", "GET /v1/jobs?limit=1")
	})
	slowBody, sending := io.Pipe()
	defer sending.Close()
	var late string
	uploading := s.meanwhile(func() { late = s.answerTo(http.MethodPost, "/v1/jobs", slowBody) })
	_, _ = io.WriteString(sending, `{"tool": "who", `)
	for range 3 {
		s.expect("202", `POST /v1/jobs {"tool": "who", "after": "1h", "id": "once"}`)
		s.upgrade()
	}
	_, _ = io.WriteString(sending, `"after": "1h", "id": "once"}`)
	_ = sending.Close()
	s.release(submitting, uploading)
	if !strings.HasPrefix(late, "202") {
		t.Errorf("a submission whose body came after the upgrades: %s", late)
	}
	if stored := decode[struct{ Jobs []jobwire.View }](t, s.must(t, "jobs", "--limit", "0", "-o", "json", s.dataDir)).Jobs; len(stored) != sent+1 {
		t.Errorf("%d jobs were accepted, and %d are stored", sent+1, len(stored))
	}
}

func TestPageShowsCancelsAndRetriesJobs(t *testing.T) {
	slow.System(t)
	chromium := chromiumPath(t)
	d := choreDoors(t)
	token := d.token(t, "shop")
	d.want(t, token, fmt.Sprintf(`POST /v1/jobs {"tool": "need", "arguments": {"path": %q}, "id": "<b>é/1</b>"}`, d.dir+"/there"), "", "202")
	d.wantFailure(t, "missing", "result", "shop/<b>é/1</b>")
	d.write(t, "there", "")
	d.want(t, token, `POST /v1/jobs {"tool": "wait", "id": "w"}`, "", "202")
	for i := range 60 {
		d.want(t, token, fmt.Sprintf(`POST /v1/jobs {"tool": "user", "after": "%dh", "every": "24h", "id": "later-%d"}`, i+2, i), "", "202")
	}
	eventually(t, "the job runs", func() bool { return strings.Contains(d.must(t, "jobs", "show", "shop/w"), "pages") })
	d.must(t, "jobs", "pause")
	environment := []string{"TOKEN=" + token, "READER=" + d.token(t, "reader", "--role", "read"), "SNAKEPIT_TEST_SCREENSHOTS=" + os.Getenv("SNAKEPIT_TEST_SCREENSHOTS")}
	d.foreign(t, environment...).exec(t, "node", "browser_jobs.mjs", chromium, d.signInLink(t))
	d.must(t, "jobs", "resume")
	d.wantOutput(t, "result shop/<b>é/1</b>", "found")
}

func TestUpgradeWithoutAPortDoesNotWaitForARunningJob(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	data := "--data-dir=" + filepath.Join(p.dir, "data")
	p.serve(t, p.adapter(t, "chores.py"), "--workers", "2", "--set", "upgrade_wait=10m", "--set", "shutdown_timeout=100ms", data)
	p.must(t, "submit", "wait", "--id", "w", data)
	eventually(t, "the job runs", func() bool { return strings.Contains(p.must(t, "jobs", "show", "w", data), "pages") })
	p.must(t, "upgrade", data)
	defer p.must(t, "stop", data)
	p.must(t, "jobs", "cancel", "w", data)
	p.wantFailure(t, "the job was cancelled", "result", "w", data)
}

func TestRecordsFiltersAndNeedsByHTTPAndTheCommandLine(t *testing.T) {
	t.Parallel()
	d := choreDoors(t)
	shop := d.token(t, "shop")
	const submit, wait = "POST /v1/jobs ", "Prefer: wait=50"
	for _, c := range [][3]string{
		{submit + `{"tool": "need", "id": "m-1", "arguments": {"path": "` + d.dir + `/there"}}`, "", "202"},
		{submit + `{"tool": "user", "id": "sum", "needs": ["m-1"]}`, "", `202…"needs":1`},
		{submit + `{"tool": "user", "needs": ["absent"]}`, "", "404"},
		{"GET /v1/jobs/m-1", wait, "500"},
		{"GET /v1/jobs/m-1/record", "", `200…"arguments":{"path":"…"history":[{"began_at":…"reason":"python_exception"`},
		{"GET /v1/jobs/sum", "", `202…"blocked_by":"m-1"`},
		{"GET /v1/jobs?prefix=m-&since=2020-01-01T00:00:00Z", "", `200 application/json {"jobs":[{"id":"m-1"`},
		{"GET /v1/jobs?since=yesterday", "", "400"},
		{"DELETE /v1/jobs", "", "422"},
		{"DELETE /v1/jobs?state=queued&tol=need", "", "400"},
		{"POST /v1/jobs/retry?tool=absent", "", `200 application/json {"jobs":0}`},
		{submit + `{"tool": "user", "id": "later", "after": "1h"}`, "", "202"},
		{submit + `{"tool": "user", "id": "last", "needs": ["later"], "any_end": true}`, "", "202"},
		{"DELETE /v1/jobs/last/with-needs", "", `200…"state":"cancelled"`},
		{"GET /v1/jobs/later", "", "410"},
	} {
		d.want(t, shop, c[0], c[1], c[2])
	}
	d.wantOutput(t, "jobs --tool user --state queued", "blocked by shop/m-1")
	d.wantOutput(t, "jobs show shop/m-1", "arguments", "/there", "chores.py")
	d.write(t, "there", "")
	d.wantOutput(t, "jobs retry --prefix shop/m- --since 1h", "retried jobs=1")
	d.want(t, shop, "GET /v1/jobs/sum", wait, "200")
	d.wantOutput(t, "submit user --id a --after 1h")
	d.wantOutput(t, "submit user --id b --needs a")
	d.wantOutput(t, "jobs cancel b --with-needs", "cancelled job=b")
	d.wantFailure(t, "cancelled", "result", "a")

	other := d.token(t, "other")
	d.want(t, other, "POST /v1/jobs/delete?state=done", "", `200 application/json {"jobs":0}`)
	d.want(t, other, "DELETE /v1/jobs/sum/record", "", "404")
	d.want(t, shop, "POST /v1/jobs/delete", "", "422")
	d.want(t, shop, "POST /v1/jobs/delete?state=queued", "", "422")
	d.want(t, shop, "DELETE /v1/jobs/sum/record", "", `200 application/json {"jobs":1}`)
	d.want(t, shop, "POST /v1/jobs/delete?state=cancelled", "", `200 application/json {"jobs":2}`)
	d.want(t, shop, "GET /v1/jobs/later/record", "", "404")
	d.wantOutput(t, "jobs delete b", "deleted job=b")
	d.wantOutput(t, "jobs delete --tool need", "deleted jobs=1")
}

func TestDoorsRunAScheduleNowAndSayWhyAJobWaits(t *testing.T) {
	t.Parallel()
	d := choreDoors(t)
	shop, other := d.token(t, "shop"), d.token(t, "other")
	d.want(t, shop, `POST /v1/jobs {"tool": "user", "id": "hourly", "every": "1h", "after": "1h"}`, "", "202")
	d.want(t, other, "POST /v1/jobs/shop%2Fhourly/run", "", "404")
	d.want(t, shop, "POST /v1/jobs/hourly/run", "", `202…"id":"hourly"`)
	d.wantOutput(t, "result shop/hourly", "Ann")

	d.wantOutput(t, "submit wait --id w")
	eventually(t, "the long job runs", func() bool { return strings.Contains(d.must(t, "jobs", "--state", "running"), "3/10") })
	d.wantFailure(t, "conflict", "jobs", "run", "w")
	d.wantOutput(t, "jobs run shop/hourly", "queued job=shop/hourly")
	eventually(t, "the list has the cure", func() bool {
		return strings.Contains(d.must(t, "jobs"), "waits for job_share: its pool runs 1 job at a time; raise job_share or pool_size")
	})
	d.wantOutput(t, "jobs show shop/hourly", "waits for", "job_share")
	d.want(t, shop, "GET /v1/jobs?state=queued", "", `200…"waits_for":"job_share`)
	d.wantOutput(t, "jobs cancel w")
}
