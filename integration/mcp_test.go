//go:build integration && linux

package integration_test

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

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
	eventually(t, "the clients' sessions end with them", func() bool {
		return !strings.Contains(p.must(t, "sessions", "--host", members[0].Address), "mcp-")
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

func TestMCPConformanceSuitePasses(t *testing.T) {
	slow.System(t)
	d := serveMCP(t, "mcp_conformance.py")
	address := roundRobin(t, d.token(t, "suite"), d.URL)
	out := d.foreign(t).exec(t, "node", "mcp_conformance.mjs", "server", "--url", address, "--expected-failures", "mcp_failures.yaml")
	if passed := strings.Count(out, " passed, 0 failed"); passed != 28 {
		t.Errorf("%d scenarios have passed:\n%s", passed, out)
	}
}
