package access_test

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func principal(role access.Role, pools ...string) *access.Principal {
	return access.NewPrincipal(access.Token{Name: "shop", Role: role, Pools: pools})
}

// toolsOf lists the tools of a host whose pools each have one, named after the pool.
func toolsOf(pool string) []driver.OfferedTool {
	return []driver.OfferedTool{{Pool: pool, Tool: driver.Tool{Name: "in_" + pool}}}
}

func TestEachRoleIncludesWhatTheManualSays(t *testing.T) {
	t.Parallel()
	for role, includes := range map[access.Role][]access.Role{
		access.Read:    {access.Any, access.Read},
		access.Call:    {access.Any, access.Call},
		access.Operate: {access.Any, access.Read, access.Call, access.Operate},
		access.Admin:   {access.Any, access.Read, access.Call, access.Operate, access.Admin},
	} {
		for _, needed := range []access.Role{access.Any, access.Read, access.Call, access.Operate, access.Admin} {
			err := principal(role).Require(needed)
			if !slices.Contains(includes, needed) {
				wantReason(t, string(role+" as "+needed), err, errdefs.PermissionDenied)
			} else if err != nil {
				t.Errorf("%s as %s: %v", role, needed, err)
			}
		}
	}
}

func TestCallerOnTheSocketMayDoEverythingUnderItsOwnNames(t *testing.T) {
	t.Parallel()
	p := access.Trusted()
	want := driver.Request{Tool: "any", Session: "s", CallID: "c", Caller: "me"}
	got := want
	if err := p.Admit(&got, toolsOf); err != nil || !cmp.Equal(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	if !p.Has(access.Admin) || !p.HasPool("any") || !p.Sees(toolsOf("any")[0]) || p.Own("s") != "s" {
		t.Error("it lacks a right")
	}
}

func TestRequestWithoutAPrincipalHasNoRights(t *testing.T) {
	t.Parallel()
	p := access.Of(t.Context())
	for _, err := range []error{p.Admit(&driver.Request{Tool: "any"}, toolsOf), p.Valid(), p.Require(access.Any), p.CheckReach(), p.CheckOffer("any")} {
		if errdefs.ReasonOf(err) != errdefs.PermissionDenied {
			t.Errorf("got %v", err)
		}
	}
	if p.Has(access.Any) || p.HasPool("any") || p.Sees(toolsOf("any")[0]) || p.Own("s") == "s" || p.Reaches("s") || p.ReadsTexts() {
		t.Error("it has a right")
	}
}

func TestContextCarriesItsPrincipal(t *testing.T) {
	t.Parallel()
	if p := principal(access.Read); access.Of(access.With(t.Context(), p)) != p {
		t.Error("the context has another one")
	}
}

func TestOnlyAnOperatorOfAllPoolsUsesIDsWithoutItsPrefix(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		p        *access.Principal
		id, want string
	}{
		{principal(access.Call), "cart", "shop/cart"},
		{principal(access.Call), "other/cart", "shop/other/cart"},
		{principal(access.Call), "shop/cart", "shop/shop/cart"},
		{principal(access.Call), "", ""},
		{principal(access.Operate, "ml"), "cart", "shop/cart"},
		{principal(access.Operate), "other/cart", "other/cart"},
		{principal(access.Admin), "other/cart", "other/cart"},
	} {
		r := driver.Request{Tool: "in_ml", Session: driver.SessionID(c.id), CallID: c.id, Caller: "somebody else"}
		if err := c.p.Admit(&r, toolsOf); err != nil || string(r.Session) != c.want || r.CallID != c.want || r.Caller != "shop" {
			t.Errorf("%s of %v with %q: session %q, id %q, caller %q, %v", c.p.Role, c.p.Pools, c.id, r.Session, r.CallID, r.Caller, err)
		}
	}
}

func TestNarrowedTokenCallsOnlyInItsPools(t *testing.T) {
	t.Parallel()
	p := principal(access.Call, "a", "b", "c")
	for _, c := range []struct {
		request driver.Request
		want    string
	}{
		{driver.Request{Tool: "in_a"}, "a"},
		{driver.Request{Tool: "in_b"}, "b"},
		{driver.Request{Tool: "in_secret"}, "c"}, // where the engine doesn't find it
		{driver.Request{Tool: "in_a", Pool: "b"}, "b"},
		{driver.Request{Tool: driver.Result, ResumedTool: "in_b"}, "b"},
	} {
		if err := p.Admit(&c.request, toolsOf); err != nil || c.request.Pool != c.want {
			t.Errorf("%s goes to %q, want %q: %v", c.request.Tool, c.request.Pool, c.want, err)
		}
	}
	wantReason(t, "another pool", p.Admit(&driver.Request{Tool: "in_secret", Pool: "secret"}, toolsOf), errdefs.PermissionDenied)
	for pool, want := range map[string]bool{"a": true, "secret": false, "": false} {
		if p.Sees(toolsOf(pool)[0]) != want {
			t.Errorf("it sees the tools of %q: %t", pool, !want)
		}
	}
}

func TestNarrowedTokenSeesAndCallsOnlyItsTools(t *testing.T) {
	t.Parallel()
	p := access.NewPrincipal(access.Token{Name: "shop", Role: access.Call, Tools: []string{"add", "text.*", "[wrong"}})
	for name, want := range map[string]bool{"add": true, "text.split": true, "adder": false, "my.text.split": false, "[wrong": false} {
		err := p.Admit(&driver.Request{Tool: name}, toolsOf)
		if sees := p.Sees(driver.OfferedTool{Tool: driver.Tool{Name: name}}); sees != want || (err == nil) != want {
			t.Errorf("%s: sees %t, calls %v", name, sees, err)
		}
	}
	if err := p.Admit(&driver.Request{Tool: driver.Result, CallID: "c"}, toolsOf); err != nil {
		t.Errorf("fetching its own result: %v", err)
	}
}

func TestReaderCallsNothingAndFetchesNoResult(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"add", driver.Result} {
		wantReason(t, tool, principal(access.Read).Admit(&driver.Request{Tool: tool}, toolsOf), errdefs.PermissionDenied)
	}
}

func TestTokenWithoutLimitsHasThoseOfTheManual(t *testing.T) {
	t.Parallel()
	if p := principal(access.Call); p.MaxBody != 16<<20 || p.MaxRequests != 256 {
		t.Errorf("got %+v", p.Token)
	}
}

func TestRequestsThatComeTogetherGetExactlyTheTokensPlaces(t *testing.T) {
	t.Parallel()
	const places = 5
	p := access.NewPrincipal(access.Token{Name: "shop", MaxRequests: places})
	for round := range 2 {
		var entered atomic.Int64
		var requests sync.WaitGroup
		for range 50 {
			requests.Go(func() {
				if err := p.Enter(); err != nil {
					wantReason(t, "one too many", err, errdefs.RateLimited)
					return
				}
				entered.Add(1)
			})
		}
		requests.Wait()
		if entered.Load() != places {
			t.Fatalf("%d have entered in round %d", entered.Load(), round)
		}
		for range places {
			p.Leave()
		}
	}
}

func TestRateRefusesTheExcessAndSaysWhenToComeAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := access.NewPrincipal(access.Token{Name: "shop", Rate: 4})
		for i := range 4 {
			if err := p.Enter(); err != nil {
				t.Fatalf("request %d: %v", i, err)
			}
		}
		err := p.Enter()
		if errdefs.ReasonOf(err) != errdefs.RateLimited || errdefs.Of(err).RetryAfter != 250*time.Millisecond {
			t.Fatalf("the fifth: %+v", err)
		}
		time.Sleep(errdefs.Of(err).RetryAfter)
		if first, second := p.Enter(), p.Enter(); first != nil || second == nil {
			t.Errorf("after the wait: %v, and then %v", first, second)
		}
	})
}

func failure() *errdefs.Error {
	e := errdefs.New(errdefs.PythonException, "no good")
	e.MayHaveRun, e.Hint = true, "a hint"
	e.Diagnosis, e.Exit = &errdefs.Diagnosis{}, &errdefs.Exit{}
	e.Exception = &errdefs.Exception{Type: "ValueError", Message: "no good", Traceback: "the code", Causes: []*errdefs.Exception{{Message: "a cause"}}}
	return e
}

func TestCallerReadsAnExceptionsTypeAndNoTextCodeOrLog(t *testing.T) {
	t.Parallel()
	original := failure()
	got := errdefs.Of(principal(access.Call).Redact(t.Context(), original))
	if diff := cmp.Diff(&errdefs.Exception{Type: "ValueError"}, got.Exception); diff != "" {
		t.Error(diff)
	}
	if got.Diagnosis != nil || got.Exit != nil || got.Reason != errdefs.PythonException || !got.MayHaveRun || strings.Contains(got.Error(), "no good") {
		t.Errorf("got %#v", got)
	}
	// Callers who repeat an id share one error.
	if original.Diagnosis == nil || !cmp.Equal(original.Exception, failure().Exception) {
		t.Errorf("the original has changed: %#v", original)
	}
}

func TestOperatorReadsTheWholeError(t *testing.T) {
	t.Parallel()
	for _, p := range []*access.Principal{access.Trusted(), principal(access.Operate), principal(access.Admin)} {
		if got := errdefs.Of(p.Redact(t.Context(), failure())); got.Diagnosis == nil || got.Exit == nil || got.Exception.Traceback == "" {
			t.Errorf("got %#v", got)
		}
	}
	if err := principal(access.Call).Redact(t.Context(), nil); err != nil {
		t.Errorf("of no error: %v", err)
	}
}

func TestNarrowedTokenIsNotToldOfOtherTools(t *testing.T) {
	t.Parallel()
	e := errdefs.New(errdefs.ToolNotFound, "no tool secrte")
	e.Hint = "did you mean secret?"
	byTools := access.NewPrincipal(access.Token{Role: access.Call, Tools: []string{"a"}})
	for p, want := range map[*access.Principal]string{principal(access.Call): e.Hint, principal(access.Call, "ml"): "", byTools: ""} {
		if got := errdefs.Of(p.Redact(t.Context(), e)).Hint; got != want {
			t.Errorf("%+v reads %q", p.Token, got)
		}
	}
}
