//go:build integration && linux

package integration_test

import (
	"strings"
	"testing"
)

// The two forms of the card in cards.py.
const (
	ownNumber    = "424242"
	maskedNumber = "****42"
)

func wantOnly(t *testing.T, door, got, want, unwanted string) {
	t.Helper()
	if !strings.Contains(got, want) || strings.Contains(got, unwanted) {
		t.Errorf("%s: got %q, want %s without %s", door, got, want, unwanted)
	}
}

func TestKeptResultDependsOnItsReaderAndNotOnItsFirstCaller(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	d := doors{p, observe(t, p.serve(t, p.adapter(t, "cards.py"), append(knobs(), "--workers", "1", "-o", "json")...))}
	shop := d.token(t, "shop")
	ask := func(request string, headers ...string) string { return d.ask(t.Context(), shop, request, headers...) }

	for _, tool := range []string{"card", "cards"} {
		wantOnly(t, "a call at the socket", d.must(t, "call", tool, "--id", "shop/call-socket-"+tool), ownNumber, maskedNumber)
		wantOnly(t, "a call by HTTP", ask("POST /v1/tools/"+tool, "Idempotency-Key: call-token-"+tool), maskedNumber, ownNumber)
		d.must(t, "submit", tool, "--id", "shop/job-socket-"+tool)
		d.want(t, shop, `POST /v1/jobs {"tool": "`+tool+`"}`, "Idempotency-Key: job-token-"+tool, "202")
		for _, id := range []string{"call-socket-" + tool, "call-token-" + tool, "job-socket-" + tool, "job-token-" + tool} {
			wantOnly(t, id+" at the socket", d.must(t, "result", "shop/"+id), ownNumber, maskedNumber)
			wantOnly(t, id+" by HTTP", ask("GET /v1/results/"+id), maskedNumber, ownNumber)
			wantOnly(t, id+" by gRPC", d.byGRPC(t, shop, "result", id), maskedNumber, ownNumber)
		}
	}
	for _, id := range []string{"job-socket-cards", "job-token-cards"} {
		wantOnly(t, id+" as chunks", ask("GET /v1/jobs/"+id, "Accept: application/x-ndjson"), `{"chunk":{"number":"****43"}}`, ownNumber)
		wantOnly(t, id+" in its record", ask("GET /v1/jobs/"+id+"/record"), maskedNumber, ownNumber)
		wantOnly(t, id+" in its record at the socket", d.must(t, "jobs", "show", "shop/"+id), ownNumber, maskedNumber)
	}
	wantOnly(t, "a stream at the socket", d.must(t, "call", "cards", "--stream", "--id", "shop/stream"), ownNumber, maskedNumber)
	wantOnly(t, "its chunks by HTTP", ask("GET /v1/results/stream", "Accept: application/x-ndjson"), maskedNumber, ownNumber)

	frame := ask("POST /v1/tools/part")
	if kept := ask("POST /v1/tools/part", "Prefer: respond-async, wait=50"); kept != frame {
		t.Errorf("a job's frame is %s, and a call's %s", kept, frame)
	}
	_, last, _ := strings.Cut(ask("POST /v1/tools/begin"), "application/json ")
	d.want(t, shop, "GET /v1/jobs/"+strings.Trim(last, "\"\n"), "Prefer: wait=50", "200…"+ownNumber+" and 5 rows")
}
