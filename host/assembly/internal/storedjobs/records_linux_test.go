package storedjobs_test

import (
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (r *rig) recordOf(c snakepit.Caller, id string) *snakepit.JobRecord {
	r.t.Helper()
	job, err := snakepit.FindJob(r.t.Context(), c, id)
	r.must(err)
	record, err := job.Record(r.t.Context())
	r.must(err)
	return record
}

func TestToolSplitsItsWorkAndReadsTheParts(t *testing.T) {
	t.Parallel()
	r := newRig(t, "http_listen=127.0.0.1:0").start()
	shop := r.dialAs(access.Token{Name: "shop", Role: access.Call})
	var id string
	r.must(shop.Call(t.Context(), "split", args{"numbers": []int{3, 0, 4}}, &id, snakepit.Session("ann")))
	sum, err := snakepit.FindJob(t.Context(), shop, id)
	r.must(err)
	r.wantText(sum, "ann/sum: 25")
	if needs := r.recordOf(shop, id).Needs; len(needs) != 3 || !strings.HasPrefix(needs[0], "ann/") {
		t.Errorf("it needs %d jobs", len(needs))
	}
	r.wantError(r.recordOf(shop, id).Args(new(any)), errdefs.PermissionDenied, "operator")
	r.must(r.recordOf(r, "shop/"+id).Args(new(any)))
	other := r.dialAs(access.Token{Name: "other", Role: access.Call})
	_, err = snakepit.Submit(t.Context(), other, "gather", nil, snakepit.Plan{Needs: snakepit.AllDone("shop/ann/sum")})
	r.wantError(err, errdefs.CallNotFound, "no such job")
}

func TestToolNamesANeededJobAsItNamesAnyJob(t *testing.T) {
	t.Parallel()
	r := newRig(t, "http_listen=127.0.0.1:0", "pool_size=1").start()
	for _, c := range []snakepit.Caller{r, r.dialAs(access.Token{Name: "shop", Role: access.Call})} {
		r.submit(c, "square", args{"n": 9}, snakepit.Plan{}, snakepit.CallID("part"))
		var id string
		r.must(c.Call(t.Context(), "split_by_name", nil, &id, snakepit.Session("ann")))
		sum, err := snakepit.FindJob(t.Context(), c, id)
		r.must(err)
		r.wantText(sum, "ann/sum: 4")
	}
}

func TestJobOfARequestHasThatRequestsCallID(t *testing.T) {
	t.Parallel()
	r := newRig(t, "http_listen=127.0.0.1:0", "pool_size=1").start()
	secret, err := access.Create(filepath.Join(r.cfg.DataDir, access.Folder), access.Token{Name: "shop", Role: access.Call})
	r.must(err)
	post := func(key, preference string) string {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, r.URL()+"/v1/tools/call_id", strings.NewReader("{}"))
		r.must(err)
		req.Header = http.Header{"Authorization": {"Bearer " + secret}, "Content-Type": {"application/json"}, "Idempotency-Key": {key}, "Prefer": {preference}}
		answer, err := http.DefaultClient.Do(req)
		r.must(err)
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		r.must(err)
		return string(body)
	}
	plain, stored := post("order-16", ""), post("order-17", "respond-async, wait=30")
	if !strings.Contains(plain, "order-16") || stored != strings.Replace(plain, "16", "17", 1) || r.ids(r) != "shop/order-17" {
		t.Errorf("a call gets %s, and the job %s gets %s", plain, r.ids(r), stored)
	}
}

func TestFailureIsLoggedAndItsRecordKeepsToTheReadersRights(t *testing.T) {
	t.Parallel()
	r := newRig(t, "http_listen=127.0.0.1:0")
	log, err := os.Create(filepath.Join(r.notes, "log"))
	r.must(err)
	t.Cleanup(func() { _ = log.Close() })
	r.cfg.Slog = slog.New(slog.NewTextHandler(log, nil))
	shop := r.start().dialAs(access.Token{Name: "shop", Role: access.Call})
	var ids []string
	for n := range 15 {
		ids = append(ids, r.submit(shop, "square", args{"n": -1 - n}, snakepit.Plan{}).ID)
	}
	r.wantText(r.submit(shop, "who", nil, snakepit.Plan{Needs: snakepit.AllEnded(ids...)}), "shop")

	var in struct{ N int }
	own, whole := r.recordOf(shop, ids[1]), r.recordOf(r, "shop/"+ids[1])
	if r.must(own.Args(&in)); in.N != -2 || own.Attempts[0].Traceback != "" || strings.Contains(own.Attempts[0].Err.Error(), "secret") {
		t.Errorf("the token gets %+v and %+v", in, own)
	}
	if a := whole.Attempts[0]; !strings.Contains(a.Traceback, "tools.py") || !strings.Contains(a.Err.Error(), "a secret") || a.Worker == "" {
		t.Errorf("the operator gets %+v", a)
	}
	logged, _ := os.ReadFile(log.Name())
	if n := strings.Count(string(logged), "a job has failed"); n != 10 || !strings.Contains(string(logged), "job=shop/") {
		t.Errorf("%d failures are logged: %s", n, logged)
	}

	bySquare := snakepit.JobFilter{Tool: "square"}
	for c, want := range map[snakepit.Caller]int{shop: 15, r.dialAs(access.Token{Name: "other", Role: access.Call}): 0} {
		if n, err := snakepit.RetryJobs(t.Context(), c, bySquare); n != want || err != nil {
			t.Errorf("%d are retried, want %d; %v", n, want, err)
		}
	}
	_, err = snakepit.CancelJobs(t.Context(), shop, snakepit.JobFilter{})
	r.wantError(err, errdefs.InvalidArguments, "which jobs")
}
