package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
)

// patienceRecorder notes the shortest time that a read of the body was given.
type patienceRecorder struct {
	*httptest.ResponseRecorder

	shortest time.Duration
}

func (w *patienceRecorder) SetReadDeadline(at time.Time) error {
	if !at.IsZero() {
		w.shortest = min(w.shortest, time.Until(at))
	}
	return nil
}

func TestAStreamMayPauseFromItsFirstByte(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	for _, route := range newHost(t, "ml").Routes() {
		mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := route.Serve(w, r); err != nil {
				t.Error(err)
			}
		})
	}
	for _, proxyHeader := range []string{"X-No-Proxy", "X-Forwarded-For"} {
		r := httptest.NewRequestWithContext(access.With(t.Context(), access.Trusted()), http.MethodPost, "/v1/tools/total", iotest.OneByteReader(strings.NewReader("1\n2\n")))
		setHeaders(r, []string{"Content-Type", "application/x-ndjson", "Accept", "application/x-ndjson", proxyHeader, "192.0.2.1"})
		w := &patienceRecorder{ResponseRecorder: httptest.NewRecorder(), shortest: time.Hour}
		mux.ServeHTTP(w, r)
		if !strings.Contains(w.Body.String(), "3") || w.shortest.Round(time.Minute) != time.Minute {
			t.Errorf("with %s, a read had %s: %s", proxyHeader, w.shortest, w.Body)
		}
	}
}
