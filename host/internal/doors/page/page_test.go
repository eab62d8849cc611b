package page_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/doors/inprocess"
	"github.com/snakepit-go/snakepit/host/internal/doors/page"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
)

func get(p *page.Page, target string) *httptest.ResponseRecorder {
	mux := http.NewServeMux()
	for _, route := range p.Routes() {
		mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := route.Serve(w, r); err != nil {
				w.WriteHeader(web.ProblemOf(err).Status)
			}
		})
	}
	w := httptest.NewRecorder()
	mux.ServeHTTP(w, httptest.NewRequest(http.MethodGet, target, nil))
	return w
}

func TestEachAssetIsServedWithItsTypeAndAPolicyAgainstForeignCode(t *testing.T) {
	t.Parallel()
	assets, err := os.ReadDir("assets")
	if err != nil {
		t.Fatal(err)
	}
	types := map[string]string{"": "text/html", ".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
	targets := []string{"/"}
	for _, asset := range assets {
		if asset.Name() != "frame.html" {
			targets = append(targets, "/assets/"+asset.Name())
		}
	}
	for _, target := range targets {
		got := get(&page.Page{}, target)
		policy := got.Header().Get("Content-Security-Policy")
		if got.Code != http.StatusOK || got.Header().Get("Content-Type") != types[path.Ext(target)]+"; charset=utf-8" || !strings.Contains(policy, "script-src 'self';") {
			t.Errorf("%s: %d %v", target, got.Code, got.Header())
		}
	}
}

func TestFrameForMarkupRunsNoScriptAndLoadsNothing(t *testing.T) {
	t.Parallel()
	policy := get(&page.Page{}, "/assets/frame.html").Header().Get("Content-Security-Policy")
	if !strings.HasPrefix(policy, "sandbox allow-same-origin; default-src 'none';") || strings.Contains(policy, "script") || strings.Contains(policy, "-src 'self'") {
		t.Errorf("its policy is %s", policy)
	}
}

func TestUnknownAssetIsNotFoundAndDocsLeadsToTheTools(t *testing.T) {
	t.Parallel()
	for _, target := range []string{"/assets/absent.js", "/assets/..%2Fpage.go"} {
		if got := get(&page.Page{}, target); got.Code != http.StatusNotFound {
			t.Errorf("%s: %d", target, got.Code)
		}
	}
	if got := get(&page.Page{}, "/docs").Header().Get("Location"); !strings.HasSuffix(got, "#tools") {
		t.Errorf("/docs leads to %q", got)
	}
}

func TestOnlyRoutesWithoutDataArePublic(t *testing.T) {
	t.Parallel()
	for _, route := range new(page.Page).Routes() {
		if hasData := strings.Contains(route.Pattern, "/v1/"); hasData && route.Role != access.Read || !hasData && route.Role != web.Public {
			t.Errorf("%s needs the role %s", route.Pattern, route.Role)
		}
	}
}

type point struct {
	At            int64
	Calls, Errors float64
}

func points(t *testing.T, p *page.Page) (all []point) {
	t.Helper()
	if err := json.Unmarshal(get(p, "/v1/charts").Body.Bytes(), &all); err != nil {
		t.Fatal(err)
	}
	return all
}

func TestChartsHaveRatesASecondForTheLastTenMinutes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		engine, err := host.New(host.Config{Launcher: &drivertest.Launcher{Tools: drivertest.ContractTools()}, Pools: []pool.Config{{Command: driver.Command{Path: "fake"}}}})
		if err != nil {
			t.Fatal(err)
		}
		p := &page.Page{Engine: engine}
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		running.Go(func() { _ = engine.Run(t.Context()) })
		running.Go(func() { p.Run(t.Context()) })
		synctest.Wait()
		call(t.Context(), engine, "echo", "echo", "echo", "fail")

		time.Sleep(5 * time.Second)
		if got := points(t, p); len(got) != 2 || got[0].Calls != 2 || got[0].Errors != 0.5 || got[1].Calls != 0 || got[1].Errors != 0 {
			t.Errorf("got %+v", got)
		}
		time.Sleep(11 * time.Minute)
		if got := points(t, p); len(got) != 300 || time.Since(time.UnixMilli(got[299].At)) > 2*time.Second {
			t.Errorf("%d points, the last %+v", len(got), got[len(got)-1])
		}
	})
}

func call(ctx context.Context, engine *host.Host, tools ...string) {
	caller := inprocess.Caller{Engine: engine}
	for _, tool := range tools {
		_ = caller.Call(ctx, tool, map[string]string{"message": "no"}, nil) // the charts count its error
	}
}
