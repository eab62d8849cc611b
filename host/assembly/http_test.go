package assembly_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/testissuer"
)

// leastRoles has a row for every route and RPC.
var leastRoles = map[access.Role][]string{
	"public": {"GET /{$}", "GET /assets/{name}", "GET /docs", "POST /login", "GET /.well-known/oauth-protected-resource", "GET /.well-known/oauth-protected-resource/{resource...}"},
	"any":    {"POST /logout", "POST /v1/tickets", "GET /v1/whoami", "GET /v1/tools", "GET /v1/forms", "GET /openapi.json", "GET /v1/status", "Host/Ping", "Host/Status", "Host/ListTools"},
	"read": {
		"GET /metrics", "GET /livez", "GET /readyz", "GET /readyz/{part...}", "GET /v1/charts", "GET /v1/cluster", "GET /v1/workers", "GET /v1/sessions",
		"GET /v1/nodes", "GET /v1/activity/workers", "GET /v1/activity/tools",
		"Host/ListWorkers", "Host/ListSessions", "Cluster/Status", "Cluster/Events", "Health/Check", "Health/Watch", "Deploys/ListDeploys",
	},
	"call": {
		"POST /v1/tools/{tool}", "POST /v1/pools/{pool}/tools/{tool}", "GET /v1/results/{id}", "DELETE /v1/sessions/{session}", "/mcp",
		"GET /v1/tools/{tool}", "GET /v1/pools/{pool}/tools/{tool}", "GET /v1/jobs/{id}", "DELETE /v1/jobs/{id}",
		"/v1/tools/{tool}", "/v1/pools/{pool}/tools/{tool}", "POST /v1/jobs", "GET /v1/jobs",
		"DELETE /v1/jobs", "POST /v1/jobs/retry", "GET /v1/jobs/{id}/record", "POST /v1/jobs/{id}/retry", "POST /v1/jobs/{id}/run", "DELETE /v1/jobs/{id}/with-needs",
		"POST /v1/jobs/delete", "DELETE /v1/jobs/{id}/record", "Host/EraseSessions", "POST /v1/erasures",
		"Host/Call", "Host/Stream", "Host/CloseSession", "Host/CopySession", "POST /v1/sessions/{session}/copy",
	},
	"operate": {
		"Host/AcceptSessionLoss",
		"Host/CloseIdleSession",
		"CallLog/FindCalls", "GET /v1/activity/calls",
		"Host/MoveSessionToPool", "POST /v1/sessions/{session}/pool",
		"GET /v1/crashes", "PATCH /v1/pools/{pool}", "POST /v1/pools/{pool}/reload", "GET /v1/workers/{worker}/stacks", "POST /v1/workers/{worker}/drain",
		"POST /v1/workers/{worker}/kill", "POST /v1/sessions/{session}/move", "GET /v1/activity/errors", "GET /v1/activity/logs",
		"GET /v1/nodes/{node}/workers/{worker}/stacks", "POST /v1/nodes/{node}/workers/{worker}/drain", "POST /v1/nodes/{node}/workers/{worker}/kill",
		"Host/Reload", "Host/DrainWorker", "Host/KillWorker", "Host/SetPoolOverrides", "Host/GetSession", "Debug/Stacks", "Events/Read", "Cluster/MoveSession", "Cluster/Rebalance",
	},
	"admin": {
		"Host/Serve", "Host/Upgrade", "Host/ReloadConfig", "Host/UnsetPoolOverrides", "Host/ListPoolOverrides", "Health/List", "Cluster/NewToken", "Cluster/Leave",
		"Cluster/Remove", "Cluster/Forget", "Cluster/Transfer", "Cluster/Backup", "Cluster/Restore", "Cluster/ListTokens", "Cluster/RevokeToken",
		"Cluster/BackupToBucket", "Cluster/Drain",
		"Access/CreateAccessToken", "Access/RevokeAccessToken", "Access/ImportAccessTokens", "Access/ListAccessTokens", "Access/CreateSignInLink",
		"Access/RotateAccessToken", "POST /v1/tokens/rotate", "Access/ConfirmAccessTokens", "POST /v1/tokens/confirm",
		"Access/ListCertificates", "GET /v1/certificates", "Access/RevokeCertificate", "POST /v1/certificates/revoke",
		"Deploys/Deploy", "Deploys/RollBackDeploy", "Deploys/RemoveDeploy",
	},
}

func listening(tb testing.TB, set ...string) (h *assembly.Host, tokens map[string]string) {
	tb.Helper()
	cfg := assembly.Config{Adapter: "../../integration/testdata/shapes.py", Workers: 1, DataDir: tb.TempDir(), Serve: true, Set: append(set, "http_listen=0", "python=../../.venv/bin/python")}
	h, err := assembly.Start(tb.Context(), cfg)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = h.Close() })
	tokens = map[string]string{}
	for _, role := range access.Roles() {
		if tokens[role], err = access.Create(cfg.DataDir+"/tokens", access.Token{Name: role, Role: access.Role(role)}); err != nil {
			tb.Fatal(err)
		}
	}
	return h, tokens
}

// A listener with TLS has the rules of one beyond loopback.
func TestEveryRouteAndRPCNeedsItsRole(t *testing.T) {
	issuer := testissuer.Start(t)
	h, tokens := listening(t, append(issuer.Knobs(), "http_tls_auto=true", "jwt_roles=Ops.All=operate,call=call")...)
	tokens["call by JWT"], tokens["operate by JWT"] = issuer.JWT("a", nil), issuer.JWT("b", testissuer.Claims{"roles": "Ops.All"})
	authority, _ := os.ReadFile(h.Record().DataDir + "/http-ca.crt")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	allowed := map[string]string{"read": "any read", "call": "any call", "operate": "any read call operate", "admin": "any read call operate admin"}
	for _, route := range h.Routes() {
		name := regexp.MustCompile(`^.*\.v1\.`).ReplaceAllString(route.Pattern, "")
		if !slices.Contains(leastRoles[route.Role], name) {
			t.Errorf("%s has no row under %q", name, route.Role)
		}
		refusal := func(header, value string) string {
			method, path, _ := strings.Cut(route.Pattern, "/")
			r, _ := http.NewRequest(strings.TrimSpace(method), h.URL()+"/"+regexp.MustCompile(`{.*?}`).ReplaceAllString(path, "x"), nil)
			r.Header.Set(header, value)
			if route.Streams {
				r.Header.Set("Content-Type", "application/grpc")
			}
			got, err := transport.RoundTrip(r)
			if err != nil {
				t.Fatal(name, err)
			}
			defer got.Body.Close()
			return map[string]string{"401": "stranger", "20016": "stranger", "403": "denied", "2007": "denied"}[fmt.Sprint(got.StatusCode)+got.Header.Get("Grpc-Status")]
		}
		if refusal("Origin", "https://site.example") != "denied" {
			t.Errorf("%s answers another origin", name)
		}
		if route.Role == "public" {
			continue
		}
		if refusal("Accept", "*/*") != "stranger" || refusal("Authorization", "Bearer wrong") != "stranger" {
			t.Errorf("%s answers a stranger", name)
		}
		for role, token := range tokens {
			if got := refusal("Authorization", "Bearer "+token); got == "stranger" || (got == "") != strings.Contains(allowed[strings.Fields(role)[0]], string(route.Role)) {
				t.Errorf("%s for the role %s: %q", name, role, got)
			}
		}
	}
}

// BenchmarkHTTP makes a small call by HTTP and by the Go client, in turns.
func BenchmarkHTTP(b *testing.B) {
	h, tokens := listening(b)
	c, err := client.Dial(b.Context(), h.Socket())
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	defer http.DefaultClient.CloseIdleConnections()
	var byHTTP, byClient time.Duration
	alone := metadata.AppendToOutgoingContext(b.Context(), "x-alone", "1") // a call with headers is a request of its own
	for b.Loop() {
		began := time.Now()
		r, _ := http.NewRequest(http.MethodPost, h.URL()+"/v1/tools/add", strings.NewReader(`{"a": 1}`))
		r.Header = http.Header{"Authorization": {"Bearer " + tokens["call"]}, "Content-Type": {"application/json"}}
		got, err := http.DefaultClient.Do(r)
		if err != nil || got.StatusCode != http.StatusOK {
			b.Fatal(got, err)
		}
		_, _ = io.Copy(io.Discard, got.Body)
		_ = got.Body.Close()
		between := time.Now()
		if err := c.Call(alone, "add", map[string]int{"a": 1}, new(int)); err != nil {
			b.Fatal(err)
		}
		byHTTP, byClient = byHTTP+between.Sub(began), byClient+time.Since(between)
	}
	b.ReportMetric(float64(byHTTP)/float64(byClient), "http/client")
}
