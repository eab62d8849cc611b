package httpapi_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/crashes"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestEachRouteNeedsTheRoleOfTheManual(t *testing.T) {
	t.Parallel()
	everyone, callers, readers, operators := []string{"read", "call", "operate"}, []string{"call", "operate"}, []string{"read", "operate"}, []string{"operate"}
	allowed := map[string][]string{
		"GET /v1/tools": everyone, "GET /v1/forms": everyone, "GET /openapi.json": everyone, "GET /v1/status": everyone,
		"POST /v1/tools/{tool}": callers, "POST /v1/pools/{pool}/tools/{tool}": callers, "GET /v1/results/{id}": callers, "DELETE /v1/sessions/{session}": callers,
		"GET /v1/tools/{tool}": callers, "GET /v1/pools/{pool}/tools/{tool}": callers, "GET /v1/jobs/{id}": callers, "DELETE /v1/jobs/{id}": callers,
		"/v1/tools/{tool}": callers, "/v1/pools/{pool}/tools/{tool}": callers, "POST /v1/sessions/{session}/copy": callers,
		"POST /v1/jobs": callers, "GET /v1/jobs": callers, "POST /v1/jobs/{id}/retry": callers, "POST /v1/jobs/{id}/run": callers,
		"DELETE /v1/jobs": callers, "POST /v1/jobs/retry": callers, "GET /v1/jobs/{id}/record": callers, "DELETE /v1/jobs/{id}/with-needs": callers,
		"POST /v1/jobs/delete": callers, "DELETE /v1/jobs/{id}/record": callers, "POST /v1/erasures": callers,
		"GET /v1/workers": readers, "GET /v1/sessions": readers, "GET /v1/cluster": readers,
		"GET /v1/crashes": operators, "GET /v1/workers/{worker}/stacks": operators,
		"POST /v1/workers/{worker}/drain": operators, "POST /v1/workers/{worker}/kill": operators,
		"POST /v1/pools/{pool}/reload": operators, "PATCH /v1/pools/{pool}": operators, "POST /v1/sessions/{session}/move": operators,
		"POST /v1/sessions/{session}/pool": operators,
	}
	var tokens []access.Token
	for _, role := range everyone {
		tokens = append(tokens, access.Token{Name: role, Role: access.Role(role)})
	}
	d := openDoor(t, newHost(t, "ml"), tokens...)
	for _, route := range d.Routes() {
		request := strings.NewReplacer("{", "", "}", "").Replace(route.Pattern)
		if strings.HasPrefix(request, "/") { // The route takes all other methods.
			request = "PUT " + request
		}
		for _, role := range everyone {
			got := d.send(role, request, "")
			if refused := got.status == http.StatusForbidden; refused == slices.Contains(allowed[route.Pattern], role) {
				t.Errorf("%s as %s: %d %s", request, role, got.status, got.body)
			}
		}
		d.send("", request, "", "Authorization", "").wantProblem(t, 401, errdefs.Unauthenticated)
	}
}

func TestCallerReadsNoPoolsInTheStatus(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop(), access.Token{Name: "reader", Role: access.Read})
	for token, want := range map[string]int{"shop": 0, "reader": 1} {
		if got := d.send(token, "GET /v1/status", "").body; len(decode[struct{ Pools []any }](t, got).Pools) != want {
			t.Errorf("%s reads %s", token, got)
		}
	}
}

func TestTokenEndsOnlyItsOwnSessions(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop(), access.Token{Name: "other", Role: access.Call})
	open := func() int {
		all, err := d.Engine.Sessions(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return len(all)
	}
	d.call("next", "", "Snakepit-Session", "cart").want(t, "1\n")
	d.send("other", "DELETE /v1/sessions/cart", "")
	d.send("other", "DELETE /v1/sessions/shop%2Fcart", "")
	if err := d.CloseSession(access.With(t.Context(), access.NewPrincipal(access.Token{Name: "other", Role: access.Call})), "shop/cart"); open() != 1 {
		t.Fatalf("another token has ended it: %v", err)
	}
	if got := d.send("shop", "DELETE /v1/sessions/cart", `{"session": "ignored"}`); got.status != http.StatusOK || open() != 0 {
		t.Errorf("its own token: %d %s", got.status, got.body)
	}
}

func TestOperatorOfOnePoolTouchesNoOtherAndReadsOnlyItsCrashes(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "a", "b"), access.Token{Name: "ops", Role: access.Operate, Pools: []string{"a"}})
	d.send("ops", "POST /v1/workers/"+string(d.Engine.Workers("b")[0].ID)+"/kill", "").wantProblem(t, 403, errdefs.PermissionDenied)
	d.send("ops", "POST /v1/pools/b/reload", `{"pool": "a"}`).wantProblem(t, 403, errdefs.PermissionDenied)
	d.send("ops", "PATCH /v1/pools/a", `{"knobs": {"python": "other"}}`).wantProblem(t, 403, errdefs.PermissionDenied)
	d.send("ops", "PATCH /v1/pools/a", `{"nobs": {}}`).wantProblem(t, 400, errdefs.InvalidArguments)
	if got := d.send("ops", "POST /v1/workers/"+string(d.Engine.Workers("a")[0].ID)+"/kill", ""); got.status != http.StatusOK {
		t.Errorf("its own worker: %d %s", got.status, got.body)
	}

	for pid, pool := range []string{"a", "b"} {
		if err := crashes.Write(d.CrashDir, crashes.Report{Pool: pool, PID: pid}); err != nil {
			t.Fatal(err)
		}
	}
	got := decode[struct{ Crashes []crashes.Report }](t, d.send("ops", "GET /v1/crashes", "").body).Crashes
	if len(got) != 1 || got[0].Pool != "a" {
		t.Errorf("it reads %+v", got)
	}
}

func TestNarrowedTokenListsAndCallsOnlyItsTools(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "a", "b"), access.Token{Name: "shop", Role: access.Call, Pools: []string{"b"}, Tools: []string{"rec*", "total"}})
	type listed struct{ Name, Pool, Path string }
	got := decode[struct{ Tools []listed }](t, d.send("shop", "GET /v1/tools", "").body).Tools
	if want := []listed{{"record", "b", "/v1/tools/record"}, {"total", "b", "/v1/tools/total"}}; !slices.Equal(got, want) {
		t.Errorf("it lists %v", got)
	}
	if paths := decode[struct{ Paths map[string]any }](t, d.send("shop", "GET /openapi.json", "").body).Paths; len(paths) != 12 {
		t.Errorf("its document has %v", paths)
	}
	d.call("record", "").want(t, `"b"`+"\n")
	d.call("next", "").wantProblem(t, 403, errdefs.PermissionDenied)
	d.send("shop", "POST /v1/pools/a/tools/record", "").wantProblem(t, 403, errdefs.PermissionDenied)
}
