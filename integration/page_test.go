//go:build integration && linux

package integration_test

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestPageFormsAndListsUnderASubPath(t *testing.T) {
	slow.System(t)
	chromium := chromiumPath(t)
	p := newPlace(t)
	d := doors{p, observe(t, p.serve(t, p.adapter(t, "forms.py"), append(knobs("env.MORE_TOOLS=2000"), "--workers", "1", "-o", "json")...))}
	token := d.token(t, "shop")
	for i := range 120 {
		d.want(t, token, "POST /v1/tools/weigh_0000", fmt.Sprintf("Snakepit-Session: cart-%03d", i), "200")
	}
	target, _ := url.Parse(d.URL)
	proxy := httptest.NewServer(http.StripPrefix("/api", httputil.NewSingleHostReverseProxy(target)))
	defer proxy.Close()
	address := strings.Replace(p.signInLink(t), d.URL, proxy.URL+"/api", 1)
	p.foreign(t, "TOKEN="+token, "SNAKEPIT_TEST_SCREENSHOTS="+os.Getenv("SNAKEPIT_TEST_SCREENSHOTS")).exec(t, "node", "browser_forms.mjs", chromium, address)
}

func TestPageShowsOutputsInOrderAndRunsNoneOfThem(t *testing.T) {
	slow.System(t)
	chromium := chromiumPath(t)
	elsewhere := httptest.NewUnstartedServer(http.NotFoundHandler())
	elsewhere.Config.ConnState = func(net.Conn, http.ConnState) { t.Error("an output has made the browser connect to another server") }
	elsewhere.Start()
	defer elsewhere.Close()
	p := newPlace(t)
	p.serve(t, p.adapter(t, "outputs.py"), append(knobs("env.ELSEWHERE="+elsewhere.URL), "--workers", "1", "-o", "json")...)
	address := p.signInLink(t)
	p.foreign(t, "SNAKEPIT_TEST_SCREENSHOTS="+os.Getenv("SNAKEPIT_TEST_SCREENSHOTS")).exec(t, "node", "browser_outputs.mjs", chromium, address)
}

func TestPageShowsAFailedCellAsFailedAndTheBoxForCodeInSight(t *testing.T) {
	slow.System(t)
	chromium := chromiumPath(t)
	p := newPlace(t)
	p.serve(t, "builtin:interpreter", append(knobs("adapter_args.preload=json"), "--workers", "1", "-o", "json")...)
	p.foreign(t, "SNAKEPIT_TEST_SCREENSHOTS="+os.Getenv("SNAKEPIT_TEST_SCREENSHOTS")).exec(t, "node", "browser_cells.mjs", chromium, p.signInLink(t))
}

func TestActivityCoversAllNodesWithinATokensPools(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	at := seat{adapter: p.adapter(t, "forms.py"), machine: "a", address: "127.0.0.1:0", more: knobs("timing=wan")}
	first := p.memberOn(t, "n1", at)
	second := p.memberOn(t, "n2", at, first)
	here, there := doors{p, observe(t, first.server)}, doors{p, observe(t, second.server)}
	operator := func(args ...string) string {
		return here.token(t, append(args, "--role", "operate", "--data-dir", filepath.Join(p.dir, "n1"))...)
	}
	own, otherPool := operator("own", "--pool", "default"), operator("pool", "--pool", "other")
	oneTool := here.token(t, "tool", "--tool", "lines", "--data-dir", filepath.Join(p.dir, "n1"))
	here.want(t, own, "POST /v1/tools/private", "", "401")
	if there.Call(t.Context(), "private", nil, nil) == nil || there.Call(t.Context(), "lines", map[string]string{"source": ""}, nil) != nil {
		t.Fatal("private must fail, and lines must succeed")
	}
	eventually(t, "the other node's line arrives", func() bool {
		return strings.Contains(here.ask(t.Context(), own, "GET /v1/activity/logs"), "printed by lines")
	})
	workers, err := there.Workers(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	id := workers[0].GetId()
	worker := " /v1/nodes/" + second.ID + "/workers/" + id
	for _, c := range [][3]string{
		{own, "GET /v1/activity/workers", `200…"missing":[]…` + id},
		{own, "GET /v1/activity/tools", `200…"tool":"private","calls":2`},
		{own, "GET /v1/activity/errors?search=SHOP", "200…" + first.Address + "…" + second.Address},
		{own, "GET /v1/activity/errors?search=%ff%fe1", `200…"entries":[]…"missing":[]`},
		{own, "GET /v1/activity/calls?kind=failed&tool=private", "200…" + second.Address + "…" + first.Address + `…"total":2`},
		{own, "GET /v1/activity/calls?kind=failed&caller=own&since=2020-01-01T00:00:00Z", `200…"total":1`},
		{own, "GET /v1/activity/calls?sesion=ann", "400"},
		{own, "GET /v1/activity/calls?since=yesterday", "400"},
		{otherPool, "GET /v1/activity/calls", `200…"total":0`},
		{oneTool, "GET /v1/activity/calls", "403"},
		{own, "GET /v1/activity/logs?level=warn", `200…counting…!printed`},
		{own, "GET /v1/activity/logs", `200…!"pool":""`},
		{own, "GET /v1/activity/logs?level=loud", "400"},
		{own, "GET /v1/sessions?limit=-1", "400"},
		{own, "GET /v1/sessions", "200…!total"},
		{own, "GET /v1/forms?offset=2147483647", `200…"offset":0`},
		{oneTool, "GET /v1/forms?chosen=/v1/tools/private", "200…lines…!private"},
		{otherPool, "GET /v1/activity/errors", `200…"entries":[]`},
		{otherPool, "GET /v1/activity/logs", `200…"entries":[]`},
		{otherPool, "GET /v1/activity/tools", `200…"tools":[]`},
		{otherPool, "GET" + worker + "/stacks", "403"},
		{otherPool, "POST" + worker + "/kill", "403"},
		{own, "POST /v1/nodes/none/workers/" + id + "/kill", "404"},
		{own, "GET" + worker + "/stacks", "200…frames"},
		{own, "POST" + worker + "/drain", "200"},
	} {
		here.want(t, c[0], c[1], "", c[2])
	}
	for token, want := range map[string]string{own: "private", otherPool: `"total": 0`, oneTool: "permission_denied"} {
		if got := here.byGRPC(t, token, "calls"); !strings.Contains(got, want) {
			t.Errorf("`calls` prints %s, want %s", got, want)
		}
	}
	if audit, _ := os.ReadFile(filepath.Join(p.dir, "n1", "audit.log")); !strings.Contains(string(audit), `"action":"DrainWorker","outcome":"ok"`) {
		t.Errorf("the audit log: %s", audit)
	}
	second.killWhole(t)
	here.want(t, own, "GET /v1/activity/workers", "", `200…{"node":"`+second.Address+`","why":"doesn't answer"}…`+first.ID)
}

func (p *place) signInLink(t *testing.T, args ...string) string {
	t.Helper()
	return strings.TrimSpace(p.must(t, append([]string{"page"}, args...)...))
}

func TestSignInLinkGoesToNoLogAndACommandMakesOne(t *testing.T) {
	t.Parallel()
	for _, format := range [][]string{nil, {"-o", "json"}} {
		p := newPlace(t)
		s := p.serve(t, p.adapter(t, "shapes.py"), append(knobs("log_level=debug"), append(format, "--workers", "1")...)...)
		address, code, _ := strings.Cut(p.signInLink(t), "/#code=")
		d := p.doorsAt(strings.TrimPrefix(address, "http://"))
		d.want(t, "", "POST /login "+code, "", "200")
		d.want(t, "", "POST /login "+code, "", "401")
		for role, want := range map[string]string{"operate": "permission_denied", "admin": "#code="} {
			if got := d.byGRPC(t, d.token(t, role, "--role", role), "page"); !strings.Contains(got, want) {
				t.Errorf("the role %s gets %s", role, got)
			}
		}
		s.stop(t, syscall.SIGTERM)
		if all := s.ready + s.stderr.String(); !strings.Contains(s.ready, address) || strings.Contains(all, "code=") || strings.Contains(all, code) {
			t.Errorf("the output: %s", all)
		}
	}
}

func TestReadyLineOnATerminalHasTheSignInLink(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	cmd := p.command(t.Context(), append([]string{"serve", p.adapter(t, "shapes.py"), "--workers", "1", "--set", "python=" + program.Python(t)}, knobs()...)...)
	const onTerminal = "import pty, sys; pty.spawn(sys.argv[1:])"
	cmd.Path, cmd.Args = program.Python(t), append([]string{program.Python(t), "-c", onTerminal}, cmd.Args...)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "ready ") {
		t.Log(lines.Text())
	}
	if !strings.Contains(lines.Text(), " page=http://") || !strings.Contains(lines.Text(), "#code=") {
		t.Errorf("the ready line: %s", lines.Text())
	}
	p.must(t, "stop")
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}
