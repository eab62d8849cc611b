//go:build integration && linux

package integration_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testissuer"
)

// proxyRecipe returns the first block of a language on the manual's page about HTTP.
func proxyRecipe(t *testing.T, language string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(program.Root(t), "docs", "http.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "```"+language+"\n")
	block, _, _ := strings.Cut(rest, "\n```")
	return block
}

// manualsNginx serves the URL upstream at http://ADDRESS/tools, and logs to access.log.
func (p *place) manualsNginx(t *testing.T, address, upstream string) {
	t.Helper()
	nginx, err := exec.LookPath("nginx")
	if err != nil {
		t.Skip("nginx isn't installed")
	}
	const frame = `daemon off; master_process off; pid nginx.pid; events {}
		http {
			access_log access.log;
			client_body_temp_path nginx-tmp; proxy_temp_path nginx-tmp; fastcgi_temp_path nginx-tmp; uwsgi_temp_path nginx-tmp; scgi_temp_path nginx-tmp;
			server { listen %s; %s }
		}`
	locations := strings.ReplaceAll(proxyRecipe(t, "nginx"), "http://127.0.0.1:8080", upstream)
	file := filepath.Join(p.dir, "nginx-"+address+".conf")
	if err := os.WriteFile(file, fmt.Appendf(nil, frame, address, locations), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), nginx, "-p", p.dir, "-c", file, "-e", "stderr")
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	eventually(t, "nginx listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
}

func TestManualsRecipeForNginxServesEverything(t *testing.T) {
	slow.System(t)
	t.Parallel()
	address, issuer := program.FreeAddress(t), testissuer.Start(t)
	origin := "http://" + address
	set := strings.Fields(strings.NewReplacer("http_listen: 8080", "", ": ", "=", "https://example.com", origin).Replace(proxyRecipe(t, "yaml")))
	s := newSteady(t, append(set, "jwt_issuer="+issuer.URL, "jwt_scopes=tools:call", "jwt_role_claim=scope", "jwt_roles=tools:call=call")...)
	s.manualsNginx(t, address, s.url)
	s = s.with(&http.Transport{DialContext: (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 9)}}).DialContext})
	s.client.Jar, _ = cookiejar.New(nil)
	s.url = origin
	s.expect(`"resource":"`+origin+`/tools/mcp"`, "GET /.well-known/oauth-protected-resource/tools/mcp", noToken)
	s.url += "/tools"

	s.expect("<script", "GET /", noToken)
	s.expect("401", "GET /metrics", noToken)
	s.expect("200", "GET /readyz", noToken)
	s.expect(`"`+s.url+`"`, "GET /openapi.json")
	s.expect("shop at 127.0.0.9", "POST /v1/tools/who/", "X-Forwarded-For: 192.0.2.1", "Idempotency-Key: a/b")
	s.expect("shop at", "GET /v1/results/a%2Fb")
	s.expect("shop at", "GET "+strings.TrimPrefix(s.ticket("/v1/tools/who"), s.url), noToken)
	operator := doors{place: s.place}.token(t, "ops", "--role", "operate", s.dataDir)
	key := decode[struct{ Key string }](t, s.expect("200", "POST /login "+operator, noToken, "Origin: "+origin)).Key
	s.expect("200", "POST /v1/pools/default/reload", noToken, "Origin: "+origin, "Snakepit-Login: "+key)
	if got := s.upload()(63); got != "200 67108864\n" {
		t.Error(got)
	}
	running := []func(){s.meanwhile(s.ticks(`{"pause": 1}`)), s.visits("v")}
	s.upgrade()
	s.release(running...)

	audit, _ := os.ReadFile(filepath.Join(s.dir, "n1", "audit.log"))
	requests, _ := os.ReadFile(filepath.Join(s.dir, "access.log"))
	if !strings.Contains(string(audit), `"address":"127.0.0.9"`) || len(requests) == 0 || strings.Contains(string(requests), "snakepit_ticket") {
		t.Errorf("%s\n%s", audit, requests)
	}
	if got := s.foreign(t).exec(t, "python", "oauth_mcp.py", s.url+"/mcp"); !strings.Contains(got, testissuer.User+" at 127.0.0.1") {
		t.Error(got)
	}
}
