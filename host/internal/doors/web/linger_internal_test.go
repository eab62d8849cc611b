package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestTheBodyOfARefusedUploadIsDropped(t *testing.T) {
	t.Parallel()
	handler := newServer(Config{}, hclog.NewNullLogger()).guard(nil)
	for _, c := range []struct {
		address, origin string
		status          int
	}{
		{"http://localhost/a", "https://other.example", http.StatusForbidden},
		{"http://other.example/a", "", http.StatusForbidden},
		{"http://localhost/a/", "", http.StatusTemporaryRedirect},
	} {
		body, w := strings.NewReader(strings.Repeat("a", 1<<20)), httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodPost, c.address, body)
		r.Header.Set("Origin", c.origin)
		handler.ServeHTTP(w, r)
		if w.Code != c.status || body.Len() > 0 {
			t.Errorf("%v: got %d, and %d bytes are unread", c, w.Code, body.Len())
		}
	}
}
