package httpapi_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestCallersAtOnceEachGetTheirOwnResultAsJSON(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop())
	var callers sync.WaitGroup
	for i := range 12 {
		callers.Go(func() {
			value := fmt.Sprintf(`[%d,"é",null]`, 1<<53+i)
			got := d.call("echo", `{"value": `+value+`}`)
			got.want(t, value+"\n")
			if got.header.Get("Content-Type") != "application/json" {
				t.Errorf("got %v", got.header)
			}
		})
	}
	callers.Wait()
}

func TestBodyMayBeEmptyOrHaveAByteOrderMark(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop())
	d.call("echo", "", "Content-Type", "").want(t, "null\n")
	d.call("echo", "\ufeff"+`{"value": 1}`, "Content-Type", "Application/JSON; charset=utf-8").want(t, "1\n")
	d.call("echo", "\xff\xfe{\x00}\x00").want(t, "null\n")
}

func TestMalformedRequestIsRefusedAndRunsNothing(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop())
	for what, c := range map[string]struct {
		status int
		got    answer
	}{
		"half an object":   {400, d.call("next", `{"a":`)},
		"a list":           {400, d.call("next", `[]`)},
		"a query":          {400, d.call("next?a=1", `{}`)},
		"a wrong priority": {400, d.call("next", `{}`, "Snakepit-Priority", "urgent")},
		"a wrong timeout":  {400, d.call("next", `{}`, "Snakepit-Timeout", "soon")},
		"no time":          {400, d.call("next", `{}`, "Snakepit-Timeout", "0")},
		"another method":   {405, d.send("shop", "PUT /v1/tools/next", `{}`)},
		"text":             {415, d.call("next", `{}`, "Content-Type", "text/plain")},
		"an encoding":      {415, d.call("next", `{}`, "Content-Encoding", "compress")},
	} {
		if p := c.got.wantProblem(t, c.status, errdefs.InvalidArguments); p.MayHaveRun {
			t.Errorf("%s may have run", what)
		}
	}
	if p := d.call("next", `{"a": {"$bytes": "!"}}`).wantProblem(t, 400, errdefs.InvalidArguments); !strings.HasPrefix(p.Path, "$.a") {
		t.Errorf("the path is %q", p.Path)
	}
	d.call("nxet", "").wantProblem(t, 404, errdefs.ToolNotFound)
	d.call("next", "", "Snakepit-Priority", "HIGH", "Snakepit-Timeout", "600.5").want(t, "1\n")
}

func TestBodyAtATokensLimitIsTakenAndALongerOneRefused(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), access.Token{Name: "shop", Role: access.Call, MaxBody: 100})
	d.call("next", "{}"+strings.Repeat(" ", 99)).wantProblem(t, 413, errdefs.PayloadTooLarge)
	d.call("next", "{}"+strings.Repeat(" ", 98)).want(t, "1\n")
}

func TestRequestBeyondATokensLimitGets429WhileOtherTokensCall(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), access.Token{Name: "shop", Role: access.Call, MaxRequests: 1}, access.Token{Name: "other", Role: access.Call})
	var first sync.WaitGroup
	first.Go(func() { d.call("hold", "").want(t, `"released"`+"\n") })
	<-d.started
	refused := d.call("next", "")
	if refused.wantProblem(t, 429, errdefs.RateLimited); refused.header.Get("Retry-After") == "" {
		t.Errorf("got %v", refused.header)
	}
	d.send("other", "POST /v1/tools/next", "").want(t, "1\n")
	close(d.release)
	first.Wait()
}

func TestBytesComeAsThemselvesUnlessJSONIsPreferred(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop())
	for content, mediaType := range map[string]string{"\x89PNG\r\n\x1a\n": "image/png", "<html><script>": "application/octet-stream"} {
		encoded := base64.StdEncoding.EncodeToString([]byte(content))
		body := `{"value": {"$bytes": "` + encoded + `"}}`
		got := d.call("echo", body, "Accept", "application/json;q=0.5, */*")
		got.want(t, content)
		if got.header.Get("Content-Type") != mediaType || got.header.Get("Content-Security-Policy") != "sandbox" {
			t.Errorf("got %v", got.header)
		}
		d.call("echo", body, "Accept", "*/*;q=0.1, application/json").want(t, `"`+encoded+`"`+"\n")
	}
}

func TestHeadersAndPathChooseSessionPoolAndTrace(t *testing.T) {
	t.Parallel()
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	d := openDoor(t, newHost(t, "a", "b"), shop())
	d.call("record", "", "Snakepit-Pool", "b", "Snakepit-Session", "cart", "traceparent", parent, "tracestate", "k=v").want(t, `"b"`+"\n")
	if got := <-d.started; got.Session != "shop/cart" || got.Metadata["traceparent"] != parent || got.Metadata["tracestate"] != "k=v" {
		t.Errorf("got %+v", got)
	}
	d.send("shop", "POST /v1/pools/a/tools/record", "", "Snakepit-Pool", "b", "traceparent", parent, "tracestate", strings.Repeat("x", 2000)).want(t, `"a"`+"\n")
	if got := <-d.started; got.Session != "" || got.Metadata["tracestate"] != "" {
		t.Errorf("got %+v", got)
	}
}

func TestRepeatedKeyGetsTheFirstResultOfItsOwnToken(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop(), access.Token{Name: "other", Role: access.Call})
	var callers sync.WaitGroup
	for _, key := range []string{"order", `"order"`, "order", "order"} {
		callers.Go(func() { d.call("next", "", "Idempotency-Key", key).want(t, "1\n") })
	}
	callers.Wait()
	d.send("shop", "GET /v1/results/order", "").want(t, "1\n")
	d.call("next", `{"a": 1}`, "Idempotency-Key", "order").wantProblem(t, 409, errdefs.Conflict)
	for _, id := range []string{"order", "shop%2Forder"} {
		if got := d.send("other", "GET /v1/results/"+id, ""); got.status == http.StatusOK {
			t.Errorf("another token has read %s as %s", got.body, id)
		}
	}
	d.send("other", "POST /v1/tools/next", "", "Idempotency-Key", "order").want(t, "2\n")
}

func TestOnlyOperatorsReadATraceback(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop(), access.Token{Name: "ops", Role: access.Operate})
	for _, accept := range []string{"*/*", "text/event-stream", "application/x-ndjson"} {
		for token, reads := range map[string]bool{"shop": false, "ops": true} {
			got := d.send(token, "POST /v1/tools/raise", "", "Accept", accept).body
			if !strings.Contains(got, "ValueError") || strings.Contains(got, "the secret code") != reads {
				t.Errorf("%s as %s: %s", token, accept, got)
			}
		}
	}
}

func TestCallThatMayHaveRunGets500SoThatNoProxyRepeatsIt(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop())
	if p := d.call("die", "").wantProblem(t, 500, errdefs.WorkerCrashed); !p.MayHaveRun {
		t.Errorf("got %+v", p)
	}
}
