//go:build integration && linux

package integration_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

// foreign runs the clients of others, which `make test-system` has installed.
type foreign struct {
	*place

	installed string
	more      []string // variables
}

func (p *place) foreign(t *testing.T, more ...string) foreign {
	t.Helper()
	f := foreign{p, filepath.Join(program.Root(t), ".bin", "clients"), more}
	if _, err := os.Stat(f.installed + "/node_modules"); err != nil {
		t.Skip("`make test-system` installs them, and needs Node")
	}
	if err := os.CopyFS(p.dir, os.DirFS("clients")); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(f.installed+"/node_modules", p.dir+"/node_modules"); err != nil {
		t.Fatal(err)
	}
	return f
}

func (f foreign) exec(t *testing.T, name string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	if name == "python" {
		name = f.installed + "/venv/bin/python"
	}
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env, cmd.WaitDelay = f.dir, append(f.command(ctx).Env, f.more...), 10*time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%s %s: %v\n%s", name, args, err, out)
	}
	return string(out)
}

const allowedTools = "add,grow,o*,count,picture,visit,wait,new*"

func TestOfficialMCPClientsOverHTTP(t *testing.T) {
	slow.System(t)
	d := newDoors(t, "mcp_tools="+allowedTools)
	token := d.token(t, "agent")
	f := d.foreign(t, "TOKEN="+token)
	nothing := func(context.Context, []byte) ([]byte, error) { return []byte{0xc0}, nil }
	err := snakepit.Handle(t.Context(), d.Client, "offer", func(context.Context, struct{}) (bool, error) {
		return true, d.Offer(t.Context(), snakepit.HostTool{Name: "new.tool", InputSchema: "no JSON", Func: nothing}) //nolint:contextcheck // the offer outlasts this call
	})
	if err != nil {
		t.Fatal(err)
	}
	f.exec(t, "python", "mcp_client.py", d.URL+"/mcp")
	f.exec(t, "node", "mcp_client.mjs", d.URL+"/mcp")
	eventually(t, "the client's session ends with it", func() bool {
		all, _ := d.Sessions(t.Context(), "")
		return len(all) == 1 && toolhints.IsNamedForModel(strings.TrimPrefix(all[0].GetId(), "agent/"))
	})
	out := f.exec(t, "node", "node_modules/.bin/mcp-inspector", "--cli", d.URL+"/mcp", "--header", "Authorization: Bearer "+token, "--method", "tools/call", "--tool-name", "add", "--tool-arg", "a=41")
	if !strings.Contains(out, `"result": 42`) {
		t.Errorf("the inspector: %s", out)
	}
}

func TestOfficialMCPClientsOnStandardInput(t *testing.T) {
	slow.System(t)
	p := newPlace(t)
	f := p.foreign(t)
	command := p.command(t.Context(), "mcp", p.adapter(t, "shapes.py"), "--tool", allowedTools, "--set", "python="+program.Python(t)).Args
	f.exec(t, "python", append([]string{"mcp_client.py"}, command...)...)
	f.exec(t, "node", append([]string{"mcp_client.mjs"}, command...)...)
}

func TestOpenAPIDocumentIsValidAndMakesAClient(t *testing.T) {
	slow.System(t)
	d := newDoors(t)
	token := d.token(t, "shop")
	f := d.foreign(t, "TOKEN="+token)
	f.exec(t, "curl", "-fsS", "--noproxy", "*", "-H", "Authorization: Bearer "+token, "-O", d.URL+"/openapi.json")
	f.exec(t, "python", "-m", "openapi_spec_validator", "openapi.json")
	t.Log(f.exec(t, "python", "-m", "openapi_python_client", "generate", "--path", "openapi.json", "--meta", "none", "--output-path", "shapes_client"))
	f.exec(t, "python", "generated.py", d.URL)
	if got := f.exec(t, "curl", "-fsS", "--noproxy", "*", "-H", "Authorization: Bearer "+token, "--json", `{"a": 41}`, d.URL+"/v1/tools/add"); got != "42\n" {
		t.Errorf("curl: %s", got)
	}
}

func chromiumPath(t *testing.T) string {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("Chromium isn't installed")
	}
	return path
}

func TestPageDiscardsNothingThatItsUserTypedSelectedOrFocused(t *testing.T) {
	slow.System(t)
	t.Parallel()
	chromium := chromiumPath(t)
	newPlace(t).foreign(t).exec(t, "node", "browser_input.mjs", chromium, filepath.Join(program.Root(t), "host", "internal", "doors", "page", "assets"))
}

func TestPageMovesASessionToAnotherPool(t *testing.T) {
	slow.System(t)
	chromium := chromiumPath(t)
	p := newPlace(t)
	data := filepath.Join(p.dir, "data")
	p.write(t, "pools.yaml", fmt.Sprintf("pool_size: 1\npools: {stable: {adapter: %q}, canary: {adapter: %[1]q}}", p.adapter(t, "shapes.py")))
	p.servePools(t, append(knobs(), "-c", filepath.Join(p.dir, "pools.yaml"), "--data-dir", data)...)
	p.must(t, "call", "visit", "--pool", "stable", "--session", "ann", "--data-dir", data)
	token := strings.TrimSpace(p.must(t, "token", "create", "ops", "--role", "operate", "--pool", "stable,canary", "--data-dir", data))
	p.foreign(t, "TOKEN="+token).exec(t, "node", "browser_pools.mjs", chromium, p.signInLink(t, "--data-dir", data))
}

func TestPageInABrowser(t *testing.T) {
	slow.System(t)
	chromium := chromiumPath(t)
	p := newPlace(t)
	at := seat{adapter: p.adapter(t, "shapes.py"), machine: "a", address: "127.0.0.1:0", more: knobs("timing=wan", "crash_barrier=false")}
	first := p.memberOn(t, "n1", at)
	second := p.memberOn(t, "n2", at, first)
	token := strings.TrimSpace(p.must(t, "token", "create", "--data-dir", filepath.Join(p.dir, "n1")))
	f := p.foreign(t, "TOKEN="+token, "OTHER="+second.Address, "SNAKEPIT_TEST_SCREENSHOTS="+os.Getenv("SNAKEPIT_TEST_SCREENSHOTS"))
	f.exec(t, "node", "browser.mjs", chromium, p.signInLink(t, "--data-dir", filepath.Join(p.dir, "n1")))
	p.must(t, "cluster", "leave", "--data-dir", filepath.Join(p.dir, "n2"))
}
