//go:build integration && linux

// Package deploys_test deploys folders with the real program, to a host and to clusters on loopback. It also
// backs them up to an S3 server there.
package deploys_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/census"
	"github.com/snakepit-go/snakepit/integration/program"
)

var binary string

func TestMain(m *testing.M) { os.Exit(program.Run(m, &binary)) }

// patience ends what hangs, and says nothing of how soon a fact is due.
const patience = 3 * time.Minute

// site is a folder with the hosts and the code of one test.
type site struct {
	*testing.T

	dir string
	env []string // of all commands
}

func newSite(t *testing.T) *site {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "spd-") //nolint:usetesting // t.TempDir is too long for the sockets below it
	if err != nil {
		t.Fatal(err)
	}
	s := &site{T: t, dir: dir, env: os.Environ()}
	t.Cleanup(func() {
		defer func() { _ = os.RemoveAll(dir) }()
		s.eventually("no process is left", func() bool {
			left, err := census.Take(dir)
			return err == nil && len(left) == 0
		})
	})
	return s
}

func (s *site) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) write(name, text string) {
	s.Helper()
	path := filepath.Join(s.dir, name)
	s.check(os.MkdirAll(filepath.Dir(path), 0o700))
	s.check(os.WriteFile(path, []byte(text), 0o600))
}

func (s *site) glob(pattern string) []string {
	all, err := filepath.Glob(filepath.Join(s.dir, pattern))
	s.check(err)
	return all
}

// code writes a folder whose tool answers with version. atImport runs when a worker starts.
func (s *site) code(version, atImport string) (folder string) {
	s.Helper()
	s.write(version+"/snakepit.yaml", "adapter: tools.py\n")
	s.write(version+"/tools.py", fmt.Sprintf(`import os, pathlib, time
from snakepit import Context, tool

site, node = pathlib.Path(%q), os.environ["NODE"]

def starts():
    with open(site / f"starts-%[2]s-{node}", "a") as f:
        f.write(".")
        return f.tell()

def hold(name):
    (site / f"{name}-{node}").touch()
    while not (site / name).exists():
        time.sleep(0.02)

%[3]s

@tool
def version(ctx: Context, seconds: float = 0) -> str:
    time.sleep(seconds)
    return %[2]q

@tool
def count(ctx: Context) -> int:
    ctx.session.state["n"] = n = ctx.session.state.get("n", 0) + 1
    return n
`, s.dir, version, atImport))
	return version
}

func (s *site) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(context.WithoutCancel(s.Context()), binary, args...)
	cmd.Env = append(slices.Clip(s.env), "XDG_STATE_HOME="+s.dir, "XDG_RUNTIME_DIR="+s.dir, "NO_COLOR=1")
	cmd.Dir = s.dir
	return cmd
}

// begin starts a command. wait returns "exit CODE", and then all that the command has printed.
func (s *site) begin(cmd *exec.Cmd) (wait func() string) {
	s.Helper()
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	s.check(cmd.Start())
	s.Cleanup(func() { _ = cmd.Process.Kill() })
	return func() string {
		defer time.AfterFunc(patience, func() { _ = cmd.Process.Kill() }).Stop()
		_ = cmd.Wait() // the exit code says it
		return fmt.Sprintf("exit %d\n%s", cmd.ProcessState.ExitCode(), &out)
	}
}

// matches reports whether a text has each part of want. "…" separates them, and a part with "!" must be missing.
func matches(text, want string) bool {
	for part := range strings.SplitSeq(want, "…") {
		if part, missing := strings.CutPrefix(part, "!"); strings.Contains(text, part) == missing {
			return false
		}
	}
	return true
}

func (s *site) has(text, want string) {
	s.Helper()
	if !matches(text, want) {
		s.Fatalf("want %q, got:\n%s", want, text)
	}
}

func (s *site) eventually(what string, holds func() bool) {
	s.Helper()
	tick := time.Tick(50 * time.Millisecond)
	for until := time.Now().Add(patience); !holds(); <-tick {
		if time.Now().After(until) {
			s.Fatalf("after %s: %s", patience, what)
		}
	}
}

// node is a host, which can be started again.
type node struct {
	*site

	name, address, url string
	args               []string
	cmd                *exec.Cmd
}

// host starts a host with the arguments of `serve`.
func (s *site) host(name string, args ...string) *node {
	s.Helper()
	http := program.FreeAddress(s.T)
	n := &node{site: s, name: name, url: "http://" + http, args: slices.Concat([]string{
		"--set=node=" + name, "--set=machine_id=" + name, "--set=env.NODE=" + name, "--set=python=" + program.Python(s.T),
		"--set=pool_size=1", "--set=http_listen=" + http, "--set=orphan_grace=5", "--set=log_level=info",
	}, args)}
	s.Cleanup(func() {
		n.stop()
		if log, _ := os.ReadFile(filepath.Join(s.dir, name+".log")); s.Failed() {
			s.Logf("the log of %s ends with:\n%s", name, log[max(0, len(log)-3000):])
		}
	})
	n.start()
	return n
}

// member starts a node of a cluster. It joins first, unless that is nil.
func (s *site) member(name string, first *node, args ...string) *node {
	s.Helper()
	address := program.FreeAddress(s.T)
	args = append(slices.Clip(args), "--cluster-listen="+address, "--set=timing=slow")
	if first != nil {
		args = append(args, "--join="+first.address, "--join-token="+first.output("cluster", "token"))
	}
	n := s.host(name, args...)
	n.address = address
	return n
}

func (s *site) threeNodes(args ...string) []*node {
	s.Helper()
	first := s.member("n1", nil, args...)
	all := []*node{first, s.member("n2", first, args...), s.member("n3", first, args...)}
	s.eventually("three nodes vote", func() bool {
		return strings.Count(first.output("cluster", "status", "-o", "json"), `"voter": true`) == 3
	})
	return all
}

func (n *node) start() {
	n.Helper()
	log, err := os.OpenFile(filepath.Join(n.dir, n.name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	n.check(err)
	defer log.Close()
	stdout, hostsEnd, err := os.Pipe() // It outlasts the process, since the successor of an upgrade writes to it.
	n.check(err)
	n.Cleanup(func() { _ = stdout.Close() })
	n.cmd = n.command(append([]string{"serve"}, n.args...)...)
	n.cmd.Stdout, n.cmd.Stderr = hostsEnd, log
	n.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	n.check(n.cmd.Start())
	n.check(hostsEnd.Close())
	n.check(stdout.SetReadDeadline(time.Now().Add(patience)))
	_, err = bufio.NewReader(stdout).ReadString('\n')
	n.check(err)
}

func (n *node) stop() {
	n.run("stop")
	n.kill()
}

func (n *node) kill() {
	_ = n.cmd.Process.Kill() // it may have ended
	_ = n.cmd.Wait()
}

func (n *node) command(args ...string) *exec.Cmd {
	return n.site.command(append([]string{"--data-dir", filepath.Join(n.dir, n.name)}, args...)...)
}

func (n *node) run(args ...string) string { return n.begin(n.command(args...))() }

// want runs a command on the node, and checks its exit code and output as has does.
func (n *node) want(command, want string) {
	n.Helper()
	n.has(n.run(strings.Fields(command)...), want)
}

// wantSoon is want for a command that only reads what another node has written: a follower applies that a little later.
func (n *node) wantSoon(command, want string) {
	n.Helper()
	n.eventually(fmt.Sprintf("%s on %s has %q", command, n.name, want), func() bool { return matches(n.run(strings.Fields(command)...), want) })
}

func (n *node) output(args ...string) string {
	n.Helper()
	out, err := n.command(args...).Output()
	n.check(err)
	return strings.TrimSpace(string(out))
}

// settled waits until no rollout is under way and all nodes run one version, and returns its answer.
func settled(nodes ...*node) (answer string) {
	first := nodes[0]
	first.Helper()
	first.eventually("all nodes run the version in force", func() bool { return !slices.ContainsFunc(nodes, (*node).seesChange) })
	answer = first.output("call", "version")
	for _, n := range nodes {
		n.want("call version", "exit 0\n"+answer+"\n")
	}
	return answer
}

func (n *node) seesChange() bool {
	var status struct {
		Deployed struct {
			Version int `json:"version"`
			Rollout int `json:"rollout"`
			Nodes   []struct {
				Version int    `json:"version"`
				Step    string `json:"step"`
			} `json:"nodes"`
		} `json:"deployed"`
	}
	n.check(json.Unmarshal([]byte(n.output("status", "-o", "json")), &status))
	for _, other := range status.Deployed.Nodes {
		if other.Version != status.Deployed.Version || other.Step != "" {
			return true
		}
	}
	return status.Deployed.Rollout != 0
}
