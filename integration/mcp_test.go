//go:build integration && linux

package integration_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func notesKnobs(more ...string) (flags []string) {
	for _, knob := range append(more, "mcp_name=notes", "mcp_log=all", "mcp_instructions=Be brief.") {
		flags = append(flags, "--set", knob)
	}
	return flags
}

func serveMCP(t *testing.T, adapter string, set ...string) doors {
	t.Helper()
	p := newPlace(t)
	flags := slices.Concat(knobs(), notesKnobs(set...), []string{"--workers", "1", "-o", "json"})
	return doors{p, observe(t, p.serve(t, p.adapter(t, adapter), flags...))}
}

// roundRobin passes each request to the next host, and gives it the token if it has none.
func roundRobin(t *testing.T, token string, hosts ...string) (address string) {
	t.Helper()
	var turn atomic.Int64
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme = "http"
		r.Out.URL.Host = strings.TrimPrefix(hosts[int(turn.Add(1))%len(hosts)], "http://")
		r.Out.Header.Set("Authorization", cmp.Or(r.In.Header.Get("Authorization"), "Bearer "+token))
	}}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Otherwise the first event closes the request's body, which the proxy may still be reading.
		_ = http.NewResponseController(w).EnableFullDuplex()
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL + "/mcp"
}

func (f foreign) useNotes(t *testing.T, target ...string) {
	t.Helper()
	f.exec(t, "python", append([]string{"mcp_notes.py"}, target...)...)
	f.exec(t, "node", append([]string{"mcp_notes.mjs"}, target...)...)
}

func TestMCPClientsUseEveryFeatureOverHTTP(t *testing.T) {
	slow.System(t)
	d := serveMCP(t, "notebook.py", "slots=4")
	f := d.foreign(t, "TOKEN="+d.token(t, "agent", "--pool", "default"), "OTHER_TOKEN="+d.token(t, "other"))
	f.useNotes(t, d.URL+"/mcp")
	f.exec(t, "node", "mcp_tasks.mjs", d.URL+"/mcp")
	if listed := d.must(t, "tools"); strings.Contains(listed, "snakepit-mcp") {
		t.Errorf("the relay is listed: %s", listed)
	}
}

func TestMCPClientsUseEveryFeatureOnStandardInput(t *testing.T) {
	slow.System(t)
	d := serveMCP(t, "notebook.py")
	f := d.foreign(t)
	ofRunningHost := append([]string{"mcp"}, notesKnobs()...)
	ofOwnHost := append([]string{"mcp", d.adapter(t, "notebook.py")}, notesKnobs("python="+program.Python(t))...)
	f.useNotes(t, d.command(t.Context(), ofRunningHost...).Args...)
	f.useNotes(t, d.command(t.Context(), ofOwnHost...).Args...)
}

func TestMCPClientsUseEveryFeatureBehindRoundRobin(t *testing.T) {
	slow.System(t)
	t.Parallel()
	p := newPlace(t)
	var members []*member
	var hosts []string
	for _, name := range []string{"n1", "n2", "n3"} {
		at := seat{program.FreeAddress(t), name, p.adapter(t, "notebook.py"), notesKnobs("http_listen=0")}
		m := p.memberOn(t, name, at, members[:min(len(members), 1)]...)
		members, hosts = append(members, m), append(hosts, decode[struct{ URL string }](t, m.ready).URL)
	}
	p.awaitThreeVoters(t)
	d := doors{place: p}
	other := d.token(t, "other", "--host", members[0].Address)
	token := d.token(t, "agent", "--host", members[0].Address)
	for _, host := range hosts {
		p.doorsAt(strings.TrimPrefix(host, "http://")).awaitAnswer(t, token, "200")
	}
	f, address := p.foreign(t, "TOKEN="+token, "OTHER_TOKEN="+other), roundRobin(t, token, hosts...)
	f.useNotes(t, address)
	f.exec(t, "node", "mcp_tasks.mjs", address)
	ofConnection := regexp.MustCompile(`mcp-[0-9a-f]{26}`) // A session that a model has asked for outlives its connection.
	eventually(t, "the clients' sessions end with them", func() bool {
		return !ofConnection.MatchString(p.must(t, "sessions", "--host", members[0].Address))
	})
}

func TestMCPSessionAndTaskOutliveAnUpgrade(t *testing.T) {
	slow.System(t)
	d := serveMCP(t, "notebook.py", "http_listen="+program.FreeAddress(t))
	upgrade, err := json.Marshal(d.command(t.Context(), "upgrade").Args)
	if err != nil {
		t.Fatal(err)
	}
	defer d.must(t, "stop")
	d.foreign(t, "TOKEN="+d.token(t, "agent"), "UPGRADE="+string(upgrade)).exec(t, "node", "mcp_notes.mjs", d.URL+"/mcp")
}

// twoPools starts a host whose pools a and b both have the tool visit, and returns a function that calls it as a model does.
func twoPools(t *testing.T) (d doors, visit func(token, pool, session, key string) string) {
	t.Helper()
	p := newPlace(t)
	adapter := p.adapter(t, "shapes.py")
	file := filepath.Join(p.dir, "pools.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, "pool_size: 1\npools: {a: {adapter: %q}, b: {adapter: %[1]q}}", adapter), 0o600); err != nil {
		t.Fatal(err)
	}
	d = doors{p, observe(t, p.servePools(t, append(knobs(), "-c", file, "-o", "json")...))}
	return d, func(token, pool, session, key string) string {
		transport := &mcp.StreamableClientTransport{Endpoint: roundRobin(t, token, d.URL)}
		c, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(t.Context(), transport, nil)
		if err != nil {
			return err.Error()
		}
		defer c.Close()
		params := &mcp.CallToolParams{Name: pool + "__visit", Arguments: map[string]any{"snakepit_session": session}, Meta: mcp.Meta{"snakepit/idempotency-key": key}}
		result, err := c.CallTool(t.Context(), params)
		if err != nil {
			return err.Error()
		}
		text, _ := result.Content[len(result.Content)-1].(*mcp.TextContent)
		return text.Text
	}
}

func TestOneMCPSessionNameServesSeveralPoolsUntilItIsClosed(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	d, visit := twoPools(t)
	ann, bob := d.token(t, "ann"), d.token(t, "bob")
	begin := func(token, pool string) string {
		return regexp.MustCompile(`mcp-\w+`).FindString(visit(token, pool, "new", ""))
	}
	anns, bobs := begin(ann, "a"), begin(bob, "b")
	want := func(token, name, pool, key, answer string) {
		t.Helper()
		if got, _, _ := strings.Cut(visit(token, pool, name, key), ":"); got != answer {
			t.Errorf("pool %s with the key %q gives %s, want %s", pool, key, got, answer)
		}
	}
	want(ann, anns, "b", "k", "1")
	want(ann, anns, "b", "k", "1")
	want(ann, anns, "b", "", "2")
	want(bob, anns, "b", "", "session_not_found") // A name means another session for each token.
	want(bob, bobs, "a", "", "1")
	d.want(t, ann, "POST /v1/pools/a/tools/visit", "Snakepit-Session: "+anns, "200 application/json 2")
	d.want(t, ann, "DELETE /v1/sessions/"+anns, "", "20")
	if listed := d.must(t, "sessions"); strings.Contains(listed, "ann/") || !strings.Contains(listed, "bob/"+bobs+"@mcp:a") {
		t.Errorf("after ann's close there are:\n%s", listed)
	}
	want(ann, anns, "a", "", "session_not_found")
	want(ann, anns, "b", "", "session_not_found")

	fresh := begin(ann, "a")
	var atOnce sync.WaitGroup
	for pool, counts := range map[string]string{"a": "23", "b": "12"} {
		atOnce.Go(func() {
			if got := visit(ann, pool, fresh, "") + visit(ann, pool, fresh, ""); got != counts {
				t.Errorf("pool %s counts %s", pool, got)
			}
		})
	}
	atOnce.Wait()
}

func TestTextWithJSONIsTakenForAListUnlessAValidatorTakesTheText(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	d := serveMCP(t, "jsontexts.py")
	token := d.token(t, "agent")
	ask := func(method, name string, params, meta map[string]any) string {
		meta[mcp.MetaKeyProtocolVersion] = "2026-07-28"
		params["_meta"] = meta
		body, _ := json.Marshal(map[string]any{"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
		headers := []string{"Accept: */*", "Mcp-Protocol-Version: 2026-07-28", "Mcp-Method: " + method, "Mcp-Name: " + name}
		return d.ask(t.Context(), token, "POST /mcp "+string(body), headers...)
	}
	call := func(tool, parameter, text, key string, extensions map[string]any) string {
		meta := map[string]any{"snakepit/idempotency-key": key, mcp.MetaKeyClientCapabilities: map[string]any{"extensions": extensions}}
		return ask("tools/call", tool, map[string]any{"name": tool, "arguments": map[string]any{parameter: text}}, meta)
	}
	if got := call("count", "texts", `["a", "b"]`, "", nil); !strings.Contains(got, `{"result":1}`) {
		t.Errorf("the validator's tool gives %s", got)
	}
	const guests, greeting = `[{"name": "Ann"}]`, `{"result":"Ann"}`
	for _, key := range []string{"", "k", "k"} {
		if got := call("greet", "guests", guests, key, nil); !strings.Contains(got, greeting) {
			t.Errorf("with the key %q: %s", key, got)
		}
	}
	// A task with a key has no second try.
	for key, want := range map[string]string{"": greeting, "of a task": "invalid_arguments"} {
		started := call("greet", "guests", guests, key, map[string]any{"io.modelcontextprotocol/tasks": struct{}{}})
		id := regexp.MustCompile(`task-[\w-]+`).FindString(started)
		eventually(t, "the task ends with "+want+": "+started, func() bool {
			return strings.Contains(ask("tasks/get", id, map[string]any{"taskId": id}, map[string]any{mcp.MetaKeyClientCapabilities: struct{}{}}), want)
		})
	}
}

func TestAnalystsTenStepsSucceedWithRealClientsAndChartsCostLittleText(t *testing.T) {
	slow.System(t)
	p := newPlace(t)
	d := doors{p, observe(t, p.serve(t, interpreter.Adapter, append(knobs(), "--workers", "1", "-o", "json")...))}
	f := d.foreign(t, "TOKEN="+d.token(t, "agent"), "FASTMCP_CHECK_FOR_UPDATES=off")
	t.Log(f.exec(t, "python", "mcp_analyst.py", d.URL+"/mcp"))
	command := d.command(t.Context(), "mcp", interpreter.Adapter, "--set", "python="+program.Python(t))
	t.Log(f.exec(t, "python", append([]string{"mcp_analyst.py"}, command.Args...)...))
}

func TestMCPConformanceSuitePassesForTheNewestRevision(t *testing.T) {
	slow.System(t)
	d := serveMCP(t, "mcp_conformance.py", "slots=32")
	address := roundRobin(t, d.token(t, "suite"), d.URL)
	f := d.foreign(t, "SUITE=newest-conformance")
	out := f.exec(t, "node", "mcp_conformance.mjs", "server", "--url", address, "--requirements", "2026-07-28", "--expected-failures", "mcp_failures_newest.yaml")
	if passed := strings.Count(out, " passed, 0 failed"); passed != 40 {
		t.Errorf("%d scenarios have passed:\n%s", passed, out)
	}
}

func TestMCPConformanceSuitePasses(t *testing.T) {
	slow.System(t)
	d := serveMCP(t, "mcp_conformance.py")
	address := roundRobin(t, d.token(t, "suite"), d.URL)
	out := d.foreign(t).exec(t, "node", "mcp_conformance.mjs", "server", "--url", address, "--expected-failures", "mcp_failures.yaml")
	if passed := strings.Count(out, " passed, 0 failed"); passed != 28 {
		t.Errorf("%d scenarios have passed:\n%s", passed, out)
	}
}
