package httpapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestChunksComeInTheFormThatIsAskedFor(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop())
	for _, c := range []struct{ tool, accept, want string }{
		{"count", "text/event-stream", "data: 0\n\ndata: 1\n\nevent: done\ndata: {}\n\n"},
		{"count", "application/x-ndjson", `{"chunk":0}` + "\n" + `{"chunk":1}` + "\n" + `{"done":{}}` + "\n"},
		{"echo", "text/event-stream", "data: 7\n\nevent: done\ndata: {}\n\n"},
	} {
		got := d.call(c.tool, `{"n": 2, "value": 7}`, "Accept", c.accept)
		got.want(t, c.want)
		if !strings.HasPrefix(got.header.Get("Content-Type"), c.accept) || got.header.Get("X-Accel-Buffering") != "no" {
			t.Errorf("got %v", got.header)
		}
	}
}

func TestErrorAfterTheFirstEventIsTheLastEventAndNoChunkForgesOne(t *testing.T) {
	t.Parallel()
	got := openDoor(t, newHost(t, "ml"), shop()).call("raise", "", "Accept", "text/event-stream")
	const begins = "event: progress\n" + `data: {"done":1,"message":"half","total":2}` + "\n\n" + `data: "a\n\nevent: done"` + "\n\nevent: error\ndata: "
	last, ok := strings.CutPrefix(got.body, begins)
	if got.status != http.StatusOK || !ok || decode[struct{ Reason errdefs.Reason }](t, last).Reason != errdefs.PythonException {
		t.Errorf("got %d %q", got.status, got.body)
	}
}

func TestErrorBeforeTheFirstEventHasItsOwnStatus(t *testing.T) {
	t.Parallel()
	openDoor(t, newHost(t, "ml"), shop()).call("absent", "", "Accept", "text/event-stream").wantProblem(t, 404, errdefs.ToolNotFound)
}

// held is a request for the tool hold, without a listener, so that it can run in a bubble.
type held struct {
	*httptest.ResponseRecorder

	leave   context.CancelFunc // as when the client closes its connection
	serving sync.WaitGroup
	err     error // valid after serving
}

func hold(t *testing.T, h *fakeHost, headers ...string) *held {
	t.Helper()
	ctx, leave := context.WithCancel(access.With(t.Context(), access.Trusted()))
	request := &held{ResponseRecorder: httptest.NewRecorder(), leave: leave}
	mux := http.NewServeMux()
	for _, route := range h.Routes() {
		mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) { request.err = route.Serve(w, r) })
	}
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/v1/tools/hold", nil)
	setHeaders(r, headers)
	request.serving.Go(func() { mux.ServeHTTP(request, r) })
	<-h.started
	return request
}

func TestSilentStreamShowsEveryFifteenSecondsThatItIsAlive(t *testing.T) {
	t.Parallel()
	for accept, alive := range map[string]string{"text/event-stream": ":\n\n", "application/x-ndjson": `{"alive":{}}` + "\n"} {
		synctest.Test(t, func(t *testing.T) {
			h := newHost(t, "ml")
			request := hold(t, h, "Accept", accept, "Snakepit-Timeout", "2m")
			time.Sleep(44 * time.Second)
			close(h.release)
			request.serving.Wait()
			time.Sleep(time.Minute)
			if got := request.Body.String(); !strings.HasPrefix(got, alive+alive) || strings.Count(got, alive) != 2 || !request.Flushed {
				t.Errorf("got %q", got)
			}
		})
	}
}

func TestCallEndsAtTheTimeoutOfItsHeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		request := hold(t, newHost(t, "ml"), "Snakepit-Timeout", "1.5")
		began := time.Now()
		request.serving.Wait()
		if took := time.Since(began); errdefs.ReasonOf(request.err) != errdefs.Deadline || took < 1500*time.Millisecond || took > 2*time.Second {
			t.Errorf("got %v after %s", request.err, took)
		}
	})
}

func TestCallIsCancelledWithItsClientUnlessItHasAKeyAndIsNoStream(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		headers   []string
		cancelled bool
	}{
		{nil, true},
		{[]string{"Idempotency-Key", "k"}, false},
		{[]string{"Idempotency-Key", "k", "Accept", "text/event-stream"}, true},
		{[]string{"Idempotency-Key", "k", "Accept", "text/event-stream", "Snakepit-Keep-Running", "true"}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newHost(t, "ml")
			request := hold(t, h, c.headers...)
			request.leave()
			time.Sleep(time.Second)
			if cancelled := len(h.stopped) > 0; cancelled != c.cancelled {
				t.Errorf("with %q it's cancelled: %t", c.headers, cancelled)
			}
			close(h.release)
			request.serving.Wait()
		})
	}
}
