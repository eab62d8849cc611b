//go:build integration && linux

package deploys_test

import (
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// bearer sends itself as the token of each request.
type bearer string

func (b bearer) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+string(b))
	return http.DefaultTransport.RoundTrip(r)
}

func TestMCPClientSeesPoolsComeAndGo(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n", "--set=await_deploy=true")
	token := bearer(n.output("token", "create", "ann", "--role", "call"))
	transport := &mcp.StreamableClientTransport{Endpoint: n.url + "/mcp", HTTPClient: &http.Client{Transport: token}}
	client, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(t.Context(), transport, nil)
	s.check(err)
	defer client.Close()
	lists := func(tool string) bool {
		list, err := client.ListTools(t.Context(), nil)
		s.check(err)
		return slices.ContainsFunc(list.Tools, func(listed *mcp.Tool) bool { return listed.Name == tool })
	}
	for _, name := range []string{"first", "second"} {
		s.code(name, "@tool\ndef "+name+"() -> int:\n    return 1")
		s.write(name+"/snakepit.yaml", "pools: {"+name+": {adapter: tools.py}}\n")
		n.want("deploy "+name, "exit 0")
		s.eventually("MCP lists only the tools of "+name, func() bool { return lists(name) && lists("first") != lists("second") })
		result, err := client.CallTool(t.Context(), &mcp.CallToolParams{Name: "version"})
		if err != nil || result.IsError {
			t.Fatalf("the tool that both pools have, in %s: %+v, %v", name, result, err)
		}
	}
}

func TestDeployedUVLockChoosesTheVersions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n", "--set=await_deploy=true")
	s.code("app", "import humanize; assert humanize.__version__ == '4.9.0'")
	s.write("app/snakepit.yaml", "adapter: tools.py\nproject: .\n")
	s.write("app/.gitignore", "*.lock\n")
	s.write("app/pyproject.toml", "[project]\nname = 'mine'\nversion = '1'\nrequires-python = '>=3.11'\ndependencies = ['humanize']\n")
	s.write("app/uv.lock", `version = 1
requires-python = ">=3.11"

[[package]]
name = "humanize"
version = "4.9.0"
source = { registry = "https://`+publicIndexHost(t)+`/simple" }

[[package]]
name = "mine"
version = "1"
source = { virtual = "." }
dependencies = [{ name = "humanize" }]
`)
	n.want("deploy app", "exit 0…building the environment")
	n.want("call version", "exit 0\napp")
}

// publicIndexHost asks the builder of environments, which reads it from an installer's help.
func publicIndexHost(t *testing.T) string {
	t.Helper()
	ask := exec.CommandContext(t.Context(), program.Python(t), "-B", "-c", "from build_environment.public import public_host; print(public_host(), end='')")
	ask.Dir = filepath.Join(program.Root(t), "python")
	out, err := ask.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return string(out)
}
