//go:build integration && linux

package integration_test

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

type environment struct {
	Dir      string
	Lock     string
	Packages []string
	Built    bool
}

func (p *place) setup(t *testing.T, args ...string) environment {
	t.Helper()
	return decode[[]environment](t, p.must(t, append([]string{"setup", "-o", "json"}, args...)...))[0]
}

// environments lists the folders of complete and incomplete ones.
func (p *place) environments() []string {
	found, _ := filepath.Glob(p.dir + "/cache/snakepit/environments/env-*") // the pattern is valid
	return found
}

func (p *place) wantFailure(t *testing.T, text string, args ...string) {
	t.Helper()
	if o := p.run(t, args...); o.code != 1 || !strings.Contains(o.stderr, text) {
		t.Errorf("%s: %+v, want a failure with %q", args, o, text)
	}
}

const versionTool = "import importlib.metadata\nfrom snakepit import tool\n@tool\ndef version() -> str: return importlib.metadata.version('six')\n"

func TestLockGivesAnotherMachineTheSameVersions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.useUV(t)
	p.write(t, "tools.py", versionTool)
	p.write(t, "snakepit.yaml", "adapter: tools.py\nrequirements: requirements.txt\npool_size: 1\n")
	p.write(t, "requirements.txt", "\xff\xfes\x00i\x00x\x00\r\x00\n\x00") // as PowerShell saves it
	first := p.setup(t)
	newest := first.Packages[slices.IndexFunc(first.Packages, func(s string) bool { return strings.HasPrefix(s, "six==") })]
	lock, err := os.ReadFile(first.Lock)
	if err != nil {
		t.Fatal(err)
	}

	p.write(t, filepath.Base(first.Lock), strings.Replace(string(lock), newest, "six==1.16.0", 1))
	var hosts sync.WaitGroup
	for range 2 { // both build it
		hosts.Go(func() {
			if out, err := p.command(t.Context(), "call", "snakepit.yaml", "version").Output(); string(out) != "1.16.0\n" {
				t.Errorf("got %q, %v; want the lock's version", out, err)
			}
		})
	}
	hosts.Wait()

	online := p.env
	p.env = append(slices.Clone(online), "UV_NO_INDEX=1", "UV_OFFLINE=1", "UV_NO_CACHE=1")
	if again := p.setup(t); again.Built {
		t.Errorf("it's built again: %+v", again)
	}
	p.write(t, "requirements.txt", "six\nidna\n")
	p.wantFailure(t, "run `snakepit setup`", "call", "snakepit.yaml", "version")
	before := p.environments()
	p.wantFailure(t, "hint: check the requirements", "setup")
	if after := p.environments(); !slices.Equal(before, after) {
		t.Errorf("a failed build leaves %v, where there were %v", after, before)
	}

	p.env = online
	if upgraded := p.setup(t, "--upgrade"); !slices.Contains(upgraded.Packages, newest) {
		t.Errorf("--upgrade gives %v, want %s", upgraded.Packages, newest)
	}
}

func TestRunningHostMovesToANewEnvironment(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.useUV(t)
	p.write(t, "tools.py", versionTool)
	p.write(t, "snakepit.yaml", "packages: [six==1.15.0]\npool_size: 1\n")
	p.serve(t, "tools.py", "-c", "snakepit.yaml")
	if env, workers := p.environments(), p.must(t, "workers"); len(env) != 1 || !strings.Contains(workers, " in "+filepath.Base(env[0])) {
		t.Errorf("the workers don't name %v:\n%s", env, workers)
	}
	p.write(t, "snakepit.yaml", "packages: [six==1.16.0]\npool_size: 1\n")
	p.must(t, "reload", "--config")
	if got := p.must(t, "call", "version"); got != "1.16.0\n" {
		t.Errorf("after the reload the version is %q", got)
	}
	p.write(t, "snakepit.yaml", "requirements: needs.txt\npool_size: 1\n")
	p.write(t, "needs.txt", "six==1.16.0\n")
	p.must(t, "reload", "--config")
	p.write(t, "needs.txt", "six==1.15.0\n")
	if got := p.must(t, "reload", "--config"); !strings.HasPrefix(got, "default.python: ") {
		t.Errorf("a reload that changes only the environment prints %q", got)
	}
	p.write(t, "snakepit.yaml", "requirements: needs.txt\npool_size: 1\nqueue_size: 7\n")
	p.write(t, "needs.txt", "six==1.16.0\n")
	if got := p.must(t, "reload", "--config"); !strings.Contains(got, "default.python: ") {
		t.Errorf("a reload that changes the environment and a limit prints %q", got)
	}
}

func TestPruningLeavesTheEnvironmentOfARunningHost(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.useUV(t)
	p.write(t, "tools.py", versionTool)
	var dirs []string
	for _, version := range []string{"1.15.0", "1.16.0", "1.17.0"} {
		p.write(t, "snakepit.yaml", "packages: [six=="+version+"]\npool_size: 1\n")
		dirs = append(dirs, p.setup(t, "tools.py", "-c", "snakepit.yaml").Dir)
		if err := os.Chtimes(dirs[len(dirs)-1]+"/pins.txt", time.Time{}, time.Unix(1, 0)); err != nil {
			t.Fatal(err)
		}
		if version == "1.16.0" {
			p.serve(t, "tools.py", "-c", "snakepit.yaml")
		}
	}
	p.setup(t, "tools.py", "-c", "snakepit.yaml", "--prune")
	if left, want := p.environments(), slices.Sorted(slices.Values(dirs[1:])); !slices.Equal(left, want) {
		t.Errorf("it leaves %v, want %v", left, want)
	}
	if got := p.must(t, "call", "version"); got != "1.16.0\n" {
		t.Errorf("the running host has the version %q", got)
	}
}

func TestWrongRequirementsAreRefusedBeforeABuild(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.usePlainPython(t)
	for metadata, want := range map[string]string{
		`requires-python = "<3.10"`:   "wants Python <3.10",
		`dependencies = ["snakepit"]`: "another project's",
		`dependencies = [`:            "the metadata of",
	} {
		p.write(t, "tools.py", "# /// script\r\n# "+metadata+"\r\n# ///\r\n"+versionTool)
		p.wantFailure(t, want, "call", "tools.py", "version")
	}
	p.write(t, "tools.py", versionTool)
	p.wantFailure(t, "missing.txt", "call", "tools.py", "version", "--set", "requirements=missing.txt")
	if left := p.environments(); len(left) > 0 {
		t.Errorf("built: %v", left)
	}
}

func TestInstallerEndsWithItsKilledHost(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.usePlainPython(t)
	if err := os.WriteFile(p.dir+"/bin/uv", []byte("#!/bin/sh\necho $$ > pid.new; mv pid.new pid; exec sleep 600\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	setup := p.command(t.Context(), "setup")
	if err := setup.Start(); err != nil {
		t.Fatal(err)
	}
	var installer process
	eventuallyWithin(t, commandTimeout, "the installer runs", func() (ok bool) {
		text, _ := os.ReadFile(p.dir + "/pid")
		pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
		installer, ok = identify(pid)
		return ok
	})
	_ = setup.Process.Kill() // the wait below tells
	_ = setup.Wait()
	eventually(t, "the installer and its folder are gone", func() bool {
		return !installer.alive() && len(p.environments())+len(p.processes(t)) == 0
	})
}

func TestWorkerBehindAWrapperIsInItsEnvironment(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	python := program.Python(t)
	bin := filepath.Dir(python)
	p.write(t, "py", "#!/bin/sh\nexec "+quote(python)+" \"$@\"\n")
	if err := os.Chmod(filepath.Join(p.dir, "py"), 0o700); err != nil {
		t.Fatal(err)
	}
	p.write(t, "tools.py", `import os
from snakepit import tool
def now() -> str: return f"{os.environ.get('VIRTUAL_ENV')} {os.environ['PATH'].split(':')[0]}"
AT_IMPORT = now()
@tool
def where() -> str: return now() if now() == AT_IMPORT else "it has changed"
`)
	for knobs, want := range map[string]string{
		"start: exec":                          filepath.Dir(bin) + " " + bin,
		"start: fork":                          filepath.Dir(bin) + " " + bin,
		"start: exec\nenv: {VIRTUAL_ENV: /my}": "/my " + bin,
		"start: fork\nenv: {PATH: /mine}":      filepath.Dir(bin) + " /mine",
	} {
		p.write(t, "snakepit.yaml", "adapter: tools.py\npool_size: 1\npython: ./py\n"+knobs+"\n")
		if got := strings.TrimSpace(p.must(t, "call", "snakepit.yaml", "where")); got != want {
			t.Errorf("%q: got %q, want %q", knobs, got, want)
		}
	}
}

func TestReloadSaysThatItKeepsOutdatedPackages(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.useUV(t)
	p.write(t, "tools.py", versionTool)
	p.write(t, "snakepit.yaml", "requirements: needs.txt\npool_size: 1\n")
	p.write(t, "needs.txt", "six==1.15.0\n")
	s := p.serve(t, "tools.py", "-c", "snakepit.yaml")
	p.must(t, "reload")
	p.write(t, "needs.txt", "six==1.16.0\n")
	p.must(t, "reload")
	p.must(t, "reload", "--config")
	p.must(t, "reload")
	s.stop(t, syscall.SIGTERM)
	if n := strings.Count(s.stderr.String(), "the workers keep their packages"); n != 1 {
		t.Errorf("%d reloads were reported, want only the second:\n%s", n, s.stderr)
	}
}

func TestScriptBlockOfAModuleIsReportedAsUnread(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write(t, "tools.py", "# /// script\n# dependencies = []\n# ///\n"+versionTool)
	s := p.serve(t, "tools", "--workers", "1")
	s.stop(t, syscall.SIGTERM)
	if !strings.Contains(s.stderr.String(), "tools.py isn't read") {
		t.Errorf("no warning:\n%s", s.stderr)
	}
}
