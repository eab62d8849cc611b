//go:build integration && linux

package integration_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testissuer"
)

func TestServiceAndItsFastAPITwinServeABrowserOfAnotherOrigin(t *testing.T) {
	slow.System(t)
	p, issuer := newPlace(t), testissuer.Start(t)
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<title>app</title>") }))
	defer site.Close()
	if err := os.CopyFS(p.dir, os.DirFS(filepath.Join(program.Root(t), "examples", "service"))); err != nil {
		t.Fatal(err)
	}
	f := p.foreign(t, "JWT="+issuer.JWT("ann", testissuer.Claims{"aud": "lab"}))
	for twin, start := range map[string]func(public string) (url string){
		"snakepit": func(public string) string {
			set := knobs("http_public_url="+public, "http_cors_origins="+site.URL, "jwt_issuer="+issuer.URL)
			return observe(t, p.serve(t, "tools.py", append(set, "--config", "snakepit.yaml", "--workers", "1", "-o", "json")...)).URL
		},
		"fastapi": func(string) string {
			return p.uvicorn(t, "ORIGIN="+site.URL, "ISSUER="+issuer.URL, "JWKS="+issuer.URL+"/keys")
		},
	} {
		address := program.FreeAddress(t)
		public := "http://" + address + "/tools"
		p.manualsNginx(t, address, start(public))
		got := f.exec(t, "node", "service.mjs", chromiumPath(t), site.URL, public, twin)
		if got != "ann sent übung.bin with 3000000 bytes; 1,2,3; trained; 401" {
			t.Errorf("%s: %s", twin, got)
		}
	}
	lines := func(name string) int {
		return len(regexp.MustCompile(`\S.*`).FindAllString(page(t, "examples/service/"+name), -1))
	}
	ours, theirs := lines("tools.py")+lines("snakepit.yaml"), lines("fastapi_twin.py")
	t.Logf("%d lines, and %d for FastAPI", ours, theirs)
	if ours > theirs {
		t.Fail()
	}
}

func (p *place) uvicorn(t *testing.T, env ...string) (url string) {
	t.Helper()
	address := program.FreeAddress(t)
	ip, port, _ := strings.Cut(address, ":")
	cmd := exec.CommandContext(t.Context(), generators(t)+"/venv/bin/uvicorn", "fastapi_twin:app", "--host", ip, "--port", port, "--log-level", "warning")
	cmd.Dir, cmd.Env, cmd.Stderr, cmd.SysProcAttr = p.dir, env, t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	eventually(t, "uvicorn listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return "http://" + address
}
