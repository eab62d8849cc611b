package web

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"net/http"
	"net/http/cookiejar"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/access"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) //nolint:forbidigo // a generic helper with a test as its first argument couldn't take two results
	}
	return v
}

func serving(t *testing.T, cfg Config) *Server {
	t.Helper()
	cfg.Address, cfg.MaxConnections = "127.0.0.1:0", 16
	s, ended := must(Listen(t.Context(), cfg, hclog.NewNullLogger())), make(chan error)
	go func() {
		ended <- s.Serve(t.Context(), Monitoring(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), func(context.Context, string) error { return nil }))
	}()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return s
}

// statusAt is zero without an answer.
func statusAt(c *http.Client, url, header, value string) int {
	r := must(http.NewRequest(http.MethodGet, url, nil))
	if r.Header.Set(header, value); header == "Host" {
		r.Host = value
	}
	r.Close = true
	got, err := c.Do(r)
	if err != nil {
		return 0
	}
	defer got.Body.Close()
	return got.StatusCode
}

func TestOnLoopbackOnlyKnownNamesAreAnswered(t *testing.T) {
	t.Parallel()
	s := serving(t, Config{Hosts: []string{"Proxy.example"}})
	for host, want := range map[string]int{"LocalHost:1": 200, "localhost.example": 403, "proxy.example": 401} {
		if got := statusAt(http.DefaultClient, s.URL()+"/livez", "Host", host); got != want {
			t.Errorf("%s: %d", host, got)
		}
	}
}

func TestALoginNeedsItsCookieAndItsKey(t *testing.T) {
	t.Parallel()
	s, browser := serving(t, Config{}), &http.Client{Jar: must(cookiejar.New(nil))}
	_, code, _ := strings.Cut(s.PageURL(), "=")
	r, err := browser.Post(s.URL()+"/login", "", strings.NewReader(code))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	var login map[string]string
	_ = json.NewDecoder(r.Body).Decode(&login)
	who := s.URL() + "/v1/whoami"
	got := [3]int{statusAt(browser, who, keyHeader, login["key"]), statusAt(browser, who, keyHeader, ""), statusAt(http.DefaultClient, who, keyHeader, login["key"])}
	if got != [3]int{200, 401, 401} {
		t.Errorf("with both, the cookie, the key: %v", got)
	}
}

func TestClientCertificatesCountByTheirPresentAuthority(t *testing.T) {
	t.Parallel()
	dir, first, second := t.TempDir(), t.TempDir(), t.TempDir()
	ours, other := must(openAuthority(Config{Dir: first}, nil)), must(openAuthority(Config{Dir: second}, nil))
	s, roots := serving(t, Config{OwnAuthority: true, Dir: dir, Tokens: dir, ClientCA: first + "/http-ca.crt"}), x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(dir + "/http-ca.crt")))
	must(access.Create(dir, access.Token{Name: "scraper", Role: access.Read, Certificate: true}))
	must(access.Create(dir, access.Token{Name: "bearer", Role: access.Read}))
	as := func(name string, by *authority) int {
		c := must(sign(&x509.Certificate{Subject: pkix.Name{CommonName: name}}, time.Hour, &by.pair))
		cfg := &tls.Config{RootCAs: roots, GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c, nil }}
		return statusAt(&http.Client{Transport: &http.Transport{TLSClientConfig: cfg}}, s.URL()+"/metrics", "Accept", "*/*")
	}
	if got := [3]int{as("scraper", ours), as("bearer", ours), as("scraper", other)}; got != [3]int{200, 401, 0} {
		t.Errorf("known, not for certificates, of another authority: %v", got)
	}
	if err := os.Rename(second+"/http-ca.crt", first+"/http-ca.crt"); err != nil || as("scraper", ours) != 0 || as("scraper", other) != 200 {
		t.Errorf("the new authority doesn't count; %v", err)
	}
}

func TestLoneCREndsALineOfACertificate(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(openAuthority(Config{Dir: dir}, nil))
	cfg := Config{Cert: dir + "/http-ca.crt", Key: dir + "/http-ca.key", ClientCA: dir + "/http-ca.crt"}
	for _, path := range []string{cfg.Cert, cfg.Key} {
		must(0, os.WriteFile(path, []byte(strings.ReplaceAll(string(must(os.ReadFile(path))), "\n", "\r")), 0o600))
	}
	if _, err := cfg.tls(nil); err != nil {
		t.Error(err)
	}
}

func TestADamagedAuthorityIsNamed(t *testing.T) {
	t.Parallel()
	cfg := Config{Dir: t.TempDir()}
	cert := cfg.Dir + "/http-ca.crt"
	if err := os.Mkdir(cert+".new", 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := openAuthority(cfg, nil); err == nil || !strings.Contains(err.Error(), cert) {
		t.Errorf("a write that fails gives %v", err)
	}
	if err := os.Remove(cert + ".new"); err != nil {
		t.Fatal(err)
	}
	must(openAuthority(cfg, nil)) // that write has left no part of a certificate
	if err := os.Truncate(cert, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := openAuthority(cfg, nil); err == nil || !strings.Contains(err.Error(), cert) {
		t.Errorf("an empty certificate gives %v", err)
	}
}

func TestAWrongConfigurationIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(openAuthority(Config{Dir: dir}, nil))
	cert, key := dir+"/http-ca.crt", dir+"/http-ca.key"
	if err := (Config{Address: "0.0.0.0:1", Cert: cert, Key: key}).Check(); err != nil {
		t.Error(err)
	}
	for want, cfg := range map[string]Config{
		"needs TLS": {Address: "0.0.0.0:1"}, "belong together": {Cert: cert}, "PEM": {Cert: cert, Key: cert}, "no certificate": {OwnAuthority: true, ClientCA: key},
	} {
		if err := cfg.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestBehindAProxyEveryNameIsAnsweredAndNoneWithoutAToken(t *testing.T) {
	t.Parallel()
	s := serving(t, Config{Plain: true})
	for _, host := range []string{"localhost", "127.0.0.1:80", "tools.example", "10.1.2.3:8080"} {
		if got := statusAt(http.DefaultClient, s.URL()+"/metrics", "Host", host); got != http.StatusUnauthorized {
			t.Errorf("%s: %d", host, got)
		}
	}
}

func TestLoginThroughAProxyThatRewritesTheHostGetsASecureCookie(t *testing.T) {
	t.Parallel()
	s := serving(t, Config{Plain: true})
	for site, want := range map[string]int{"same-origin": 200, "same-site": 403, "cross-site": 403, "": 403} {
		_, code, _ := strings.Cut(s.PageURL(), "=")
		r := must(http.NewRequest(http.MethodPost, s.URL()+"/login", strings.NewReader(code)))
		r.Header = http.Header{"Origin": {"https://tools.example"}, "Sec-Fetch-Site": {site}}
		got, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = got.Body.Close()
		if secure := strings.Contains(got.Header.Get("Set-Cookie"), "Secure"); got.StatusCode != want || secure != (want == 200) {
			t.Errorf("%q: %d, %v", site, got.StatusCode, got.Header)
		}
	}
}
