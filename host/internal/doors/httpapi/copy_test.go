package httpapi_test

import (
	"net/http"
	"slices"
	"sync"
	"testing"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (d *door) wantSessions(t *testing.T, want ...string) {
	t.Helper()
	all, err := d.Engine.Sessions(t.Context())
	var got []string
	for _, s := range all {
		got = append(got, string(s.ID))
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the sessions are %q, %v; want %q", got, err, want)
	}
}

func TestTokenCopiesOnlyWithinItsOwnSessions(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop(), access.Token{Name: "other", Role: access.Call})
	d.call("next", "", "Snakepit-Session", "cart").want(t, "1\n")
	for _, body := range []string{`{"to": "mine"}`, `{"session": "shop/cart", "to": "mine"}`} {
		d.send("other", "POST /v1/sessions/cart/copy", body).wantProblem(t, http.StatusNotFound, errdefs.SessionNotFound)
		d.send("other", "POST /v1/sessions/shop%2Fcart/copy", body).wantProblem(t, http.StatusNotFound, errdefs.SessionNotFound)
	}
	d.send("shop", "POST /v1/sessions/cart/copy", `{"to": "other/cart"}`).want(t, "{}\n")
	d.send("shop", "POST /v1/sessions/cart/copy", `{"to": "other/cart"}`).wantProblem(t, http.StatusConflict, errdefs.Exists)
	if got := d.send("shop", "POST /v1/sessions/cart/copy", ""); got.status/100 != 4 {
		t.Errorf("without an id for the copy: %d %s", got.status, got.body)
	}
	d.wantSessions(t, "shop/cart", "shop/other/cart")
}

func TestTokenOfOnePoolCopiesNoSessionOfAnother(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "a", "b"), access.Token{Name: "shop", Role: access.Call, Pools: []string{"a"}}, access.Token{Name: "ops", Role: access.Operate})
	d.send("ops", "POST /v1/pools/a/tools/next", "", "Snakepit-Session", "shop/in-a").want(t, "1\n")
	d.send("ops", "POST /v1/pools/b/tools/next", "", "Snakepit-Session", "shop/in-b").want(t, "2\n")
	d.send("shop", "POST /v1/sessions/in-a/copy", `{"to": "x"}`).want(t, "{}\n")
	d.send("shop", "POST /v1/sessions/in-b/copy", `{"to": "y"}`).wantProblem(t, http.StatusForbidden, errdefs.PermissionDenied)
	d.wantSessions(t, "shop/in-a", "shop/in-b", "shop/x")
}

func TestTimeoutHeaderHoldsForCopyingAndClosing(t *testing.T) {
	t.Parallel()
	h := newHost(t, "ml")
	d := openDoor(t, h, shop())
	var holding sync.WaitGroup
	holding.Go(func() { d.call("hold", "", "Snakepit-Session", "cart") })
	<-h.started
	d.send("shop", "POST /v1/sessions/cart/copy", `{"to": "x"}`, "Snakepit-Timeout", "20ms").wantProblem(t, http.StatusGatewayTimeout, errdefs.Deadline)
	d.send("shop", "DELETE /v1/sessions/cart?snakepit_timeout=20ms", "").wantProblem(t, http.StatusGatewayTimeout, errdefs.Deadline)
	close(h.release)
	holding.Wait()
	d.wantSessions(t, "shop/cart")
}
