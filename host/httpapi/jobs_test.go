package httpapi_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/snakepit-go/snakepit/host/access"
)

// cutWriter is the connection of a client that leaves during a download.
type cutWriter struct{ http.ResponseWriter }

func (cutWriter) FlushError() error { return errors.New("broken pipe") }

func TestResultCountsAsDeliveredOnlyAfterAWholeDownload(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop())
	d.call("echo", `{"value": 1}`, "Prefer", "respond-async", "Idempotency-Key", "a")
	d.send("shop", "HEAD /v1/jobs/a", "", "Prefer", "wait=50")
	d.send("shop", "HEAD /v1/jobs/a", "", "Accept", "text/event-stream")

	mux := http.NewServeMux()
	for _, route := range d.Routes() {
		mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := route.Serve(w, r); err != nil {
				t.Error(err)
			}
		})
	}
	deliveredAfter := func(w http.ResponseWriter) int {
		mux.ServeHTTP(w, httptest.NewRequestWithContext(access.With(t.Context(), access.NewPrincipal(shop())), http.MethodGet, "/v1/jobs/a", nil))
		return len(d.Engine.KeptResults().Delivered())
	}
	if cut, whole := deliveredAfter(cutWriter{httptest.NewRecorder()}), deliveredAfter(httptest.NewRecorder()); cut != 0 || whole != 1 {
		t.Errorf("%d are delivered after a cut download, and %d after a whole one", cut, whole)
	}
}
