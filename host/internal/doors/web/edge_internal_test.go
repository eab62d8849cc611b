package web

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/doors/edge"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/arrival"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/testissuer"
)

// site is a server with the token shop, whose route /echo tells what it has got.
type site struct {
	*Server

	t       *testing.T
	shop    string // the token's header
	logFile string
}

func newSite(t *testing.T, cfg edge.Config) site {
	t.Helper()
	dir := t.TempDir()
	log := must(os.Create(dir + "/log"))
	s := site{t: t, logFile: log.Name(), shop: "Authorization: Bearer " + must(access.Create(dir, access.Token{Name: "shop", Role: access.Call}))}
	s.Server = must(Listen(t.Context(), Config{Address: "127.0.0.1:0", MaxConnections: 16, Tokens: dir, Edge: cfg}, hclog.New(&hclog.LoggerOptions{Output: log, Level: hclog.Debug})))
	routes := Monitoring(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), func(context.Context, string) error { return nil })
	routes = append(routes, Route{Pattern: "/echo/{name}", Role: access.Call, Serve: echo}, Route{Pattern: "GET /{$}", Role: Public, Serve: echo})
	ended := make(chan error)
	go func() { ended <- s.Serve(t.Context(), routes) }()
	t.Cleanup(func() {
		<-ended
		_ = log.Close()
	})
	return s
}

func echo(w http.ResponseWriter, r *http.Request) error {
	var call driver.Request
	if p := access.Of(r.Context()); p != nil { // A public route has none.
		if err := p.AdmitFrom(r.Context(), &call, nil); err != nil {
			return err
		}
	}
	Write(w, "text/plain", fmt.Appendf(nil, "<%s %s> %s", r.PathValue("name"), r.URL.RawQuery, call.Identity))
	return nil
}

// want sends "METHOD PATH [BODY]", and returns the answer's body. Headers or body must have the text.
func (s site) want(status int, text, request string, headers ...string) string {
	s.t.Helper()
	parts := append(strings.SplitN(request, " ", 3), "")
	r := must(http.NewRequest(parts[0], s.URL()+parts[1], strings.NewReader(parts[2])))
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Add(name, value)
	}
	r.Host, r.Close = r.Header.Get("Host"), true
	got, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer got.Body.Close()
	body := string(must(io.ReadAll(got.Body)))
	if got.StatusCode != status || !strings.Contains(fmt.Sprint(got.Header, body), text) {
		s.t.Errorf("%s %q: %d %v %s, want %d and %s", request, headers, got.StatusCode, got.Header, body, status, text)
	}
	return body
}

func (s site) ticket(address, token string) string {
	s.t.Helper()
	var got map[string]string
	_ = json.Unmarshal([]byte(s.want(200, "expires", fmt.Sprintf(`POST /v1/tickets {"url": %q}`, address), token)), &got)
	return ticketParameter + "=" + got["ticket"]
}

func TestATicketsQueryMayHaveASemicolon(t *testing.T) {
	t.Parallel()
	s := newSite(t, edge.Config{})
	ticket := s.ticket("/v1/whoami?a=b;c", s.shop)
	s.want(200, "shop", "GET /v1/whoami?a=b;c&"+ticket)
	s.want(401, "", "GET /v1/whoami?a=b;d&"+ticket)
}

func TestRequestOnLoopbackNeedsATokenForMetricsButNotForHealth(t *testing.T) {
	t.Parallel()
	s := newSite(t, edge.Config{Origins: []string{"*"}})
	s.want(401, "--role read", "GET /metrics")
	for _, header := range []string{"Forwarded: for=x", "X-Forwarded-For: ", "X-Forwarded-Port: 1", "X-Real-IP: 192.0.2.1", "Origin: https://a.example"} {
		s.want(401, "", "GET /metrics", header)
		s.want(200, "ok", "GET /readyz", header)
	}
}

func TestRoutesAreFoundWithASubPath(t *testing.T) {
	t.Parallel()
	s := newSite(t, edge.Config{Proxies: arrival.Proxies{Origin: "http://a.example:81", Prefix: "/v1"}})
	for _, path := range []string{"/echo/a%2Fb", "/v1/echo/a%2Fb"} {
		s.want(200, "<a/b >", "POST "+path, s.shop, "Host: a.example", "Origin: http://a.example:81")
	}
	s.want(200, "shop", "GET /v1/whoami", s.shop)
	s.want(200, "< >", "GET /v1/")
	s.want(307, "Location:[/v1/]", "GET /v1")
	s.want(400, "", "GET /echo/a//", s.shop)
	s.want(400, "", "GET /v1/../echo/a", s.shop)
	s.want(403, "http_cors_origins", "POST /login", "Origin: http://a.example:82")
}

func TestAPrefixInAHeaderChangesLinksButNoRoute(t *testing.T) {
	t.Parallel()
	trusting := arrival.Proxies{Trusted: must(arrival.ParseNetworks([]string{"127.0.0.1"}))}
	for _, proxies := range []arrival.Proxies{{}, trusting} {
		s := newSite(t, edge.Config{Proxies: proxies})
		const prefix = "X-Forwarded-Prefix: /api/x"
		s.want(404, "", "GET /api/x/v1/whoami", s.shop, prefix)
		s.want(404, "", "GET /api/x", s.shop, prefix)
		s.want(200, `"/api/x/echo/a?`, `POST /v1/tickets {"url": "/api/x/echo/a"}`, s.shop, prefix)
	}
}

func TestATrailingSlashIsRedirectedAndReachesNoRoute(t *testing.T) {
	t.Parallel()
	s := newSite(t, edge.Config{Proxies: arrival.Proxies{Prefix: "/api"}})
	s.want(307, "Location:[../metrics]", "GET /metrics/")
	s.want(307, "Location:[../metrics]", "GET /api/metrics/")
	s.want(307, "Location:[../a%2Fb?n=1]", "POST /api/echo/a%2Fb/?n=1 {}", s.shop)
	address := s.URL() + "/api/echo/a/?" + s.ticket("/api/echo/a/", s.shop)
	if got := statusAt(http.DefaultClient, address, "Accept", "*/*"); got != http.StatusOK {
		t.Errorf("a ticket that follows the redirect gets %d", got)
	}
}

func TestTheCallerBehindAProxyIsLimitedAndLoggedByItsAddress(t *testing.T) {
	t.Parallel()
	s := newSite(t, edge.Config{AddressRate: 0.001, Proxies: arrival.Proxies{Trusted: must(arrival.ParseNetworks([]string{"127.0.0.1"}))}})
	s.want(200, `"name":"shop","role":"call","address":"192.0.2.1"`, "GET /echo/a", s.shop, "X-Forwarded-For: 192.0.2.1")
	s.want(429, "Retry-After", "GET /echo/a", s.shop, "X-Forwarded-For: 192.0.2.9, 192.0.2.1")
	s.want(200, `"address":"2001:db8::1"`, "GET /echo/a", s.shop, "X-Forwarded-For: 2001:db8::1")
	s.want(429, "", "GET /echo/a", "X-Forwarded-For: 2001:db8::2")
	if log := string(must(os.ReadFile(s.logFile))); !strings.Contains(log, "refused: address=192.0.2.1") {
		t.Error(log)
	}
}

func TestNamedOriginsReadAnswersAndErrors(t *testing.T) {
	t.Parallel()
	s := newSite(t, edge.Config{Origins: must(arrival.ParseOrigins([]string{"https://*.A.example:443/"}))})
	const origin, allowed = "Origin: https://app.a.example", "Allow-Origin:[https://app.a.example]"
	s.want(204, "Allow-Headers:[authorization,mcp-name]", "OPTIONS /mcp", origin, "Access-Control-Request-Method: DELETE", "Access-Control-Request-Headers: authorization,mcp-name")
	s.want(200, "Mcp-Session-Id", "POST /echo/a", origin, s.shop)
	s.want(401, allowed, "POST /echo/a", origin)
	s.want(400, allowed, "POST /echo//a", origin)
	for _, other := range []string{"https://evila.example", "http://app.a.example", "https://app.a.example.org", "null"} {
		s.want(403, "", "POST /echo/a", "Origin: "+other, s.shop)
	}
}

func TestLoginsAndCertificatesNeverCountForAnotherPage(t *testing.T) {
	t.Parallel()
	s := newSite(t, edge.Config{Origins: []string{"*"}})
	must(access.Create(s.cfg.Tokens, access.Token{Name: "laptop", Role: access.Call, Certificate: true}))
	s.logins.add("login secret", newConsole(), loginLife)
	for header, want := range map[string]bool{
		"Sec-Fetch-Site: same-origin": true, "Sec-Fetch-Site: none": true, "Accept: */*": true,
		"Sec-Fetch-Site: same-site": false, "Sec-Fetch-Site: cross-site": false, "Origin: https://a.example": false, "Referer: https://a.example/": false,
	} {
		certified, signedIn := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRequest(http.MethodGet, "/", nil)
		certified.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{Subject: pkix.Name{CommonName: "laptop"}}}}}
		signedIn.Header.Set("Cookie", s.cookieName()+"=secret")
		for _, r := range []*http.Request{certified, signedIn} {
			name, value, _ := strings.Cut(header, ": ")
			r.Header.Set(name, value)
			if _, err := s.authenticate(r); (err == nil) != want {
				t.Errorf("%v: %v", r.Header, err)
			}
		}
	}
}

func TestATicketIsForOneGETAndEndsWithItsToken(t *testing.T) {
	t.Parallel()
	s := newSite(t, edge.Config{Proxies: arrival.Proxies{Prefix: "/api"}})
	ticket := s.ticket("https://a.example/api/echo/é?q=a b&n=1", s.shop)
	address := "/echo/%c3%a9?n=1&" + ticket + "&q=a%20b"
	s.want(200, `<é n=1&q=a%20b> {"kind":"token","name":"shop"`, "GET "+address, "Sec-Fetch-Site: cross-site")
	for _, other := range []string{"DELETE " + address, "GET " + address + "&n=2", "GET " + address + " {}", "GET /echo/b?n=1&q=a+b&" + ticket} {
		s.want(401, "ticket", other)
	}
	s.want(401, "Snakepit-Session", "GET "+address, "Snakepit-Session: other")
	s.want(403, "", "GET /metrics?"+s.ticket("/metrics", s.shop), "Forwarded: for=x")
	s.want(400, "takes none", `POST /v1/tickets {"url": "/v1/tickets"}`, s.shop)
	_ = access.Revoke(s.cfg.Tokens, "shop")
	must(access.Create(s.cfg.Tokens, access.Token{Name: "shop", Role: access.Call}))
	must(s.tokens.Files())
	s.want(401, "token", "GET "+address)
	if log := string(must(os.ReadFile(s.logFile))); strings.Contains(log, ticket[20:]) {
		t.Error(log)
	}
}

func TestAClientIsLedToTheIssuerAndLetInWithItsJWT(t *testing.T) {
	t.Parallel()
	issuer := testissuer.Start(t)
	s := newSite(t, edge.Config{
		Proxies: arrival.Proxies{Origin: "https://a.example", Prefix: "/api"},
		JWT:     edge.JWTConfig{Issuer: issuer.URL, Audiences: []string{testissuer.Audience}, RoleClaims: []string{"roles"}, Scopes: []string{"tools"}},
	})
	s.want(401, `[Bearer scope="tools", resource_metadata="https://a.example/api`+metadataPath+`/mcp"]`, "POST /mcp")
	s.want(200, `"resource":"https://a.example/api/mcp"`, "GET /api"+metadataPath+"/mcp")
	s.want(200, `"resource":"https://a.example/api/mcp"`, "GET "+metadataPath+"/api/mcp")
	s.want(200, issuer.URL, "GET "+metadataPath)
	bearer := func(changes testissuer.Claims) string { return "Authorization: Bearer " + issuer.JWT("shop", changes) }
	s.want(200, `"kind":"jwt","name":"shop"`, "GET /echo/a?"+s.ticket("/echo/a", bearer(nil)))
	s.want(200, `"kind":"token"`, "GET /echo/a", s.shop)
	s.want(200, "key", "POST /login "+issuer.JWT("shop", nil))
	s.want(401, `error="invalid_token"`, "GET /echo/a", bearer(testissuer.Claims{"exp": 1}))
	s.want(403, `error="insufficient_scope"`, "GET /echo/a", bearer(testissuer.Claims{"roles": "read"}))
}
