//go:build integration && linux

package integration_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testissuer"
)

// kept is the text that private.py must keep from tokens.
const kept = "hunter2"

var errorID = regexp.MustCompile(`internal error ([0-9a-f]{12})`)

// byGRPC runs a command with a token at the HTTP port, and returns all that it prints.
func (d doors) byGRPC(t *testing.T, token string, args ...string) string {
	t.Helper()
	cmd := d.command(t.Context(), append(args, "--host", d.URL, "-o", "json")...)
	cmd.Env = append(cmd.Environ(), "SNAKEPIT_TOKEN="+token)
	text, _ := cmd.CombinedOutput()
	return string(text)
}

func (d doors) byMCP(t *testing.T, token, tool string) string {
	t.Helper()
	transport := &mcp.StreamableClientTransport{Endpoint: roundRobin(t, token, d.URL)}
	c, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(t.Context(), transport, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	result, err := c.CallTool(t.Context(), &mcp.CallToolParams{Name: tool})
	if err != nil {
		t.Fatal(err)
	}
	text, _ := result.Content[0].MarshalJSON()
	return string(text)
}

// byEachDoor returns what a token gets of a tool, by the name of each way to it.
func (d doors) byEachDoor(t *testing.T, token, tool string) map[string]string {
	t.Helper()
	ask := func(request string, headers ...string) string { return d.ask(t.Context(), token, request, headers...) }
	got := map[string]string{
		"HTTP":        ask("POST /v1/tools/" + tool),
		"HTTP stream": ask("POST /v1/tools/"+tool, "Accept: application/x-ndjson"),
		"HTTP job":    ask("POST /v1/tools/"+tool, "Prefer: respond-async, wait=30"),
		"MCP":         d.byMCP(t, token, tool),
		"gRPC":        d.byGRPC(t, token, "call", tool, "--id", tool),
		"gRPC stream": d.byGRPC(t, token, "call", tool, "--stream"),
	}
	got["gRPC by id"], got["HTTP by id"] = d.byGRPC(t, token, "result", tool), ask("GET /v1/results/"+tool)
	d.byGRPC(t, token, "submit", tool, "--id", "job-"+tool)
	got["stored job by HTTP"] = ask("GET /v1/jobs/job-"+tool, "Prefer: wait=30")
	got["stored job by gRPC"] = d.byGRPC(t, token, "result", "job-"+tool)
	return got
}

func serveSecrets(t *testing.T, set ...string) (doors, *server) {
	t.Helper()
	p := newPlace(t)
	s := p.serve(t, p.adapter(t, "private.py"), append(knobs(set...), "--workers", "1", "-o", "json")...)
	return doors{p, observe(t, s)}, s
}

func TestTokenGetsOnlyDeclaredFieldsThroughEveryDoor(t *testing.T) {
	t.Parallel()
	issuer := testissuer.Start(t)
	d, _ := serveSecrets(t, issuer.Knobs()...)
	shop, ops := d.token(t, "shop"), d.token(t, "ops", "--role", "operate")
	if whole := d.must(t, "call", "remembered"); !strings.Contains(whole, kept) || strings.Contains(whole, "password_hash") {
		t.Fatalf("the host's own user gets %s", whole)
	}
	for tool, token := range map[string]string{"remembered": shop, "users": issuer.JWT("bob", nil), "me": ops} {
		for door, got := range d.byEachDoor(t, token, tool) {
			if !strings.Contains(got, "ann") || strings.Contains(got, kept) {
				t.Errorf("%s by %s: %s", tool, door, got)
			}
		}
	}
	for _, tool := range []string{"me", "plain"} {
		d.must(t, "call", tool, "--id", "shop/own-"+tool)
		d.must(t, "submit", tool, "--id", "shop/stored-"+tool)
	}
	for _, address := range []string{"/v1/results/own-", "/v1/jobs/stored-"} {
		d.want(t, shop, "GET "+address+"me", "Prefer: wait=30", "200…ann…!"+kept)
		d.want(t, shop, "GET "+address+"plain", "Prefer: wait=30", "200…ann")
	}
}

func TestOnlyOperatorsAndTheLogGetAnUnexpectedExceptionsText(t *testing.T) {
	t.Parallel()
	issuer := testissuer.Start(t)
	d, s := serveSecrets(t, issuer.Knobs()...)
	shop, ops := d.token(t, "shop"), d.token(t, "ops", "--role", "operate")
	var ids []string
	wantID := func(what, got, kind string) {
		t.Helper()
		id := errorID.FindStringSubmatch(got)
		if id == nil || !strings.Contains(got, kind) || strings.Contains(got, kept) {
			t.Errorf("%s: %s", what, got)
			return
		}
		ids = append(ids, id[1])
	}
	for tool, kind := range map[string]string{"export": "CalledProcessError", "breaks": "ExceptionGroup"} {
		for door, got := range d.byEachDoor(t, shop, tool) {
			wantID(tool+" by "+door, got, kind)
		}
	}
	for door, got := range d.byEachDoor(t, issuer.JWT("bob", nil), "export") {
		wantID("a JWT by "+door, got, "CalledProcessError")
	}
	wantID("the list of jobs", d.ask(t.Context(), shop, "GET /v1/jobs"), "CalledProcessError")
	wantID("that list by gRPC", d.byGRPC(t, shop, "jobs"), "CalledProcessError")
	wantID("a job's record", d.ask(t.Context(), shop, "GET /v1/jobs/job-export/record"), "CalledProcessError")
	wantID("a job's state", d.ask(t.Context(), shop, "DELETE /v1/jobs/job-export"), "CalledProcessError")
	for _, tool := range []string{"serialized", "validated", "lazy"} {
		wantID(tool, d.ask(t.Context(), shop, "POST /v1/tools/"+tool), "")
	}
	for _, tool := range []string{"refuses", "fails"} {
		for door, got := range d.byEachDoor(t, shop, tool) {
			if !strings.Contains(got, "no such order") {
				t.Errorf("%s by %s: %s", tool, door, got)
			}
		}
	}
	if list := d.ask(t.Context(), shop, "GET /v1/jobs"); strings.Count(list, "no such order") != 4 {
		t.Errorf("the list of jobs: %s", list)
	}
	d.want(t, ops, "POST /v1/tools/export", "", "500…"+kept)
	d.want(t, ops, "GET /v1/jobs", "", "200…"+kept)
	for _, id := range ids {
		d.want(t, ops, "GET /v1/activity/calls?id="+id, "", "200…"+kept)
	}
	s.stop(t, syscall.SIGTERM)
	if !containsBoth(strings.Split(s.stderr.String(), "[ERROR]"), ids[0], kept) {
		t.Fatalf("the log lacks the text under %s:\n%s", ids[0], s.stderr)
	}
}

func containsBoth(texts []string, a, b string) bool {
	for _, text := range texts {
		if strings.Contains(text, a) && strings.Contains(text, b) {
			return true
		}
	}
	return false
}

func TestSecretsStayHiddenInCallsThatNodesForward(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	first := p.memberOn(t, "n1", seat{address: program.FreeAddress(t), machine: "n1", adapter: p.adapter(t, "private.py")})
	second := p.memberOn(t, "n2", seat{program.FreeAddress(t), "n2", p.adapter(t, "shapes.py"), []string{"--set", "http_listen=0"}}, first)
	d := p.doorsAt(strings.TrimPrefix(decode[struct{ URL string }](t, second.ready).URL, "http://"))
	shop := d.token(t, "shop", "--host", second.Address)
	eventually(t, "n2 knows the tools of n1", func() bool { return strings.Contains(d.byGRPC(t, shop, "call", "me"), "ann") })
	for tool, want := range map[string]string{"me": "ann", "export": "internal error"} {
		for _, got := range []string{d.byGRPC(t, shop, "call", tool, "--id", tool), d.byGRPC(t, shop, "result", tool)} {
			if !strings.Contains(got, want) || strings.Contains(got, kept) {
				t.Errorf("%s: %s", tool, got)
			}
		}
	}
	p.must(t, "call", "me", "--id", "shop/own", "--host", first.Address)
	d.want(t, shop, "GET /v1/results/own", "", "200…ann…!"+kept)
}

func TestModuleBehindAnHTTPPortNeedsAllow(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	wantStep := func(args ...string) {
		t.Helper()
		if o := p.run(t, args...); o.code == 0 || !strings.Contains(o.stderr, `allow: "*"`) {
			t.Errorf("%s: %+v", args, o)
		}
	}
	wantStep(append([]string{"serve", "module:statistics"}, knobs()...)...)
	d := doors{p, observe(t, p.serve(t, "module:statistics", append(knobs("adapter_args.allow=mean", "await_deploy=true"), "--workers", "1", "-o", "json")...))}
	shop := d.token(t, "shop")
	d.want(t, shop, `POST /v1/tools/mean {"data": [1, 3]}`, "", "200 application/json 2")
	d.want(t, shop, `POST /v1/tools/median {"data": [1, 3]}`, "", "404")
	folder := t.TempDir()
	if err := os.WriteFile(filepath.Join(folder, "snakepit.yaml"), []byte(`pools: {files: {adapter: "module:shutil"}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	wantStep("deploy", folder)
}

func TestOnlyOperatorsReadWhyCodeDoesNotStart(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	d, _ := serveSecrets(t)
	reader, ops := d.token(t, "reader", "--role", "read"), d.token(t, "ops", "--role", "operate")
	folder := t.TempDir()
	for _, file := range []string{filepath.Join(d.dir, "private.py"), filepath.Join(folder, "tools.py")} {
		if err := os.WriteFile(file, []byte(`raise ValueError("`+kept+`")`), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if reload, deploy := d.run(t, "reload"), d.run(t, "deploy", folder); reload.code == 0 || deploy.code == 0 {
		t.Fatalf("broken code runs: %+v, %+v", reload, deploy)
	}
	for _, words := range [][]string{{"pools", "--events"}, {"deploy", "history"}} {
		if got := d.byGRPC(t, ops, words...); !strings.Contains(got, kept) {
			t.Errorf("an operator's %s: %s", words, got)
		}
		if got := d.byGRPC(t, reader, words...); strings.Contains(got, kept) || !strings.Contains(got, "the role operate") {
			t.Errorf("a reader's %s: %s", words, got)
		}
	}
	for _, route := range []string{"status", "workers", "nodes", "activity/workers", "activity/tools"} {
		d.want(t, reader, "GET /v1/"+route, "", "200…!"+kept)
	}
	d.must(t, "kill", decode[[]struct{ ID string }](t, d.must(t, "workers", "-o", "json"))[0].ID)
	eventually(t, "no worker starts", func() bool {
		st, err := d.Status(t.Context())
		return err == nil && st.GetPools()[0].GetReady() == 0 && st.GetPools()[0].GetLastStartError() != ""
	})
	d.want(t, reader, "GET /v1/status", "", "200…!"+kept)
	d.want(t, d.token(t, "shop"), "POST /v1/tools/me", "Snakepit-Timeout: 2s", "50…!"+kept)
}

func TestOnlyOperatorsReadWhyASaveHookFails(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	d := doors{p, observe(t, p.serve(t, p.adapter(t, "saving.py"), "--workers", "1", "-o", "json", "--set", "http_listen=0"))}
	d.must(t, "call", "count", "--session", "unsavable")
	if reload := d.run(t, "reload"); !strings.Contains(reload.stderr, "not now") {
		t.Fatalf("the operator's reload: %+v", reload)
	}
	d.want(t, d.token(t, "reader", "--role", "read"), "GET /v1/status", "", "200…stays with its old code…ValueError…!not now")
}

func TestModelLearnsOfSessionsAlthoughItsErrorIsConcealed(t *testing.T) {
	t.Parallel()
	d, _ := serveSecrets(t)
	if got := d.byMCP(t, d.token(t, "agent"), "recall"); !errorID.MatchString(got) || !strings.Contains(got, `\"snakepit_session\": \"new\"`) {
		t.Errorf("the model gets %s", got)
	}
}
