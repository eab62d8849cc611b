//go:build integration && linux

package deploys_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// http returns the status and the body of an answer. request is "METHOD PATH BODY".
func (n *node) http(token, request string) string {
	parts := append(strings.SplitN(request, " ", 3), "")
	r, _ := http.NewRequestWithContext(n.Context(), parts[0], n.url+parts[1], strings.NewReader(parts[2]))
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body)
	return fmt.Sprintf("%d %s", answer.StatusCode, body)
}

func TestDeployedPoolWinsOverTheFileUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	n := s.host("n", s.code("own", "")+"/snakepit.yaml")
	n.want("call count --session s", "exit 0\n1")
	n.want("deploy "+s.code("one", ""), "exit 0…n: runs version 1…deployed version=1")
	n.want("deploy one", "exit 0…unchanged version=1")
	n.want("deploy "+s.code("broken", "import nothing_like_it"), "exit 1…version 1 stays…nothing_like_it")
	n.want("reload --config", "exit 0…nothing has changed")

	workers := n.output("workers", "-o", "json")
	n.kill()
	n.start()
	n.want("upgrade", "exit 0")
	n.want("call version", "exit 0\none")
	_, pid, _ := strings.Cut(workers, `"pid"`)
	n.want("workers -o json", strings.Fields(pid)[1])

	n.want("deploy --remove", "exit 0…removed version=3")
	n.want("call version", "exit 0\nown")
	n.want("deploy --rollback", "exit 0…rolled back version=4")
	n.want("call version", "exit 0\none")
	n.want("call count --session other", "exit 0\n1")
	n.want("deploy history", "(local)…failed on node n…current")
}

func TestReloadAddsAndRemovesPools(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	knobs := ""
	pools := func(names ...string) {
		text := []byte(knobs + "pools:\n")
		for _, name := range names {
			text = fmt.Appendf(text, "  %s: {adapter: %[1]s/tools.py}\n", name)
		}
		s.write("host.yaml", string(text))
	}
	pools(s.code("first", ""))
	n := s.host("n", "host.yaml", "--watch", "--set=start=fork")
	token := n.output("token", "create", "ann", "--role", "admin")
	n.want("call count --session s", "exit 0\n1")

	pools(s.code("broken", "import nothing_like_it"))
	n.want("reload --config", "exit 0…pools.first: there -> gone (left as it is…reload_pools")
	n.want("call count --session s", "exit 0\n2")
	knobs = "reload_pools: true\n"
	pools("broken")
	n.want("reload --config", "exit 1…no pool was added or removed…nothing_like_it")
	pools(s.code("second", ""))
	n.want("reload --config", "exit 0…pools.first: there -> gone\n…pools.second: absent -> new\n")
	s.has(n.http(token, "GET /v1/tools"), `200…"second"…!"first"`)
	s.has(n.http(token, "GET /metrics"), `200…"worker_ready",pool="second"} 1…!"first"…!"broken"`)
	n.want("call count --session s", "pool_not_found")
	s.eventually("the removed pool's forkserver is gone", func() bool { return s.versionsOfWorkers() == "second" })
	s.code("second", "(site / 'watched').touch()")
	s.eventually("the new pool's files are watched", func() bool { return len(s.glob("watched")) > 0 })

	pools("first", "second")
	n.want("reload --config", "exit 0…pools.first: absent -> new\n")
	n.want("call count --session s", "exit 0\n3")
	n.want("deploy first", "exit 1…takes no deploys")
}

func TestDeployChecksItsFolderAndItsClient(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n", "--set=await_deploy=true")
	app := s.code("app", "assert os.environ['WHERE'] == str(site) and not os.path.exists('.env')")
	s.code("other", "")
	s.write("app/.env", "KEY=secret")
	s.write("app/weights", strings.Repeat("w", 20<<20))
	for yaml, want := range map[string]string{
		"adapter: ../other/tools.py":                "leaves the folder",
		"adapter: " + s.dir + "/other/tools.py":     "leaves the folder",
		"adapter: tools.py\nrequirements: .env":     "isn't in the bundle",
		"adapter: tools.py\npython: .venv":          "a Python environment isn't deployed",
		"adapter: tools.py\npool_sise: 2":           " snakepit.yaml:2…pool_size",
		"adapter: tools.py\nenv: {A: '${NO_SUCH}'}": "NO_SUCH isn't set",
		"": "names no code",
	} {
		s.write("app/snakepit.yaml", yaml)
		n.want("deploy app", "!exit 0…nothing was deployed…"+want)
	}
	s.eventually("refused bundles are removed", func() bool { return len(s.glob("n/deploy/bundles/*")) == 0 })

	s.write("app/snakepit.yaml", "\ufeffjoin_token: ${NO_SUCH}\r\nenv: {WHERE: '${XDG_STATE_HOME}'}\r\npools: {a: {adapter: tools.py}, b: {adapter: tools}}\r\n")
	deployAs := func(name, role, maxBody string) string {
		cmd := s.command("deploy", app, "--host", n.url)
		cmd.Env = append(cmd.Env, "SNAKEPIT_TOKEN="+n.output("token", "create", name, "--role", role, "--max-body", maxBody))
		return s.begin(cmd)()
	}
	s.has(deployAs("bob", "operate", "32MiB"), "exit 1…permission_denied")
	s.has(deployAs("eve", "admin", "1MiB"), "payload_too_large…--max-body")
	s.has(deployAs("ann", "admin", "32MiB"), "exit 0…left out: .env…warning: snakepit.yaml: join_token…pools=a,b")
	audit, err := os.ReadFile(filepath.Join(s.dir, "n", "audit.log"))
	s.check(err)
	s.has(string(audit), `"who":"ann","action":"Deploy","outcome":"ok","bundle":"`)
	s.has(string(audit), `"who":"eve","action":"Deploy","outcome":"payload_too_large"`)

	n.want("pools set a pool_size=2", "exit 0")
	n.want("deploy --remove c", "exit 1…there are: a, b")
	n.want("deploy --remove b", "exit 0…pools=a ")
	s.write("app/weights", "")
	n.want("deploy app", "exit 0…pools=a,b")
	n.want("status", "2/2…1/1…version 3")
}

func TestHostStartsWithoutADeployedVersionThatItCannotRun(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	own := s.code("own", "") + "/snakepit.yaml"
	n := s.host("n", own)
	n.want("deploy "+s.code("one", "assert not (site / 'spoiled').exists()"), "exit 0")
	n.want("cluster backup backup", "exit 0")
	n.stop()

	s.has(s.begin(s.command("cluster", "restore", "backup", "--data-dir", "restored"))(), "exit 0")
	restored := s.host("restored", own)
	restored.want("call version", "!exit 0")
	s.eventually("the status says why", func() bool { return strings.Contains(restored.run("status"), "deploy the folder again") })
	s.has(restored.http(restored.output("token", "create", "probe", "--role", "read"), "GET /readyz"), "503")
	restored.want("deploy one", "exit 0")
	restored.want("call version", "exit 0\none")

	s.write("spoiled", "")
	s.check(os.RemoveAll(s.glob("n/deploy/bundles/*/code")[0]))
	n.start()
	n.want("call version", "start_failed")
	n.want("deploy "+s.code("two", ""), "exit 0")
	n.want("call version", "exit 0\ntwo")
}

func TestDeploysBuildShareAndPruneEnvironments(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	n := s.host("n", "--set=await_deploy=true")
	s.code("project", "import humanize, mine; assert humanize.__version__ == '4.9.0'")
	s.write("project/snakepit.yaml", "adapter: tools.py\nproject: .\n")
	s.write("project/src/mine/__init__.py", "")
	s.write("project/pyproject.toml", "[project]\nname = 'mine'\nversion = '1'\ndependencies = ['humanize==4.9.0']\n")
	setup := s.command("setup", "--set=environment_dir="+s.dir+"/laptop")
	setup.Dir = filepath.Join(s.dir, "project")
	s.has(s.begin(setup)(), "exit 0…locked by")
	n.want("deploy project", "exit 0…left out: .venv…building the environment…!warning")
	for i := range 6 {
		folder := s.code(fmt.Sprint("v", i), "import humanize")
		s.write(folder+"/snakepit.yaml", "adapter: tools.py\nrequirements: requirements.txt\n")
		s.write(folder+"/requirements.txt", "humanize\n")
		if out := n.run("deploy", folder); i > 0 {
			s.has(out, "exit 0…!building")
		}
	}
	s.eventually("five bundles with one environment are left", func() bool {
		return len(s.glob("n/deploy/bundles/*")) == 5 && len(s.glob("n/deploy/environments/env-*")) == 1
	})
	n.want("deploy --rollback 1", "!exit 0…is gone")
	n.want("deploy --rollback 3", "exit 0")
	n.want("upgrade", "exit 0")
	n.want("call version", "exit 0\nv1")
}
