//go:build integration && linux

package formation_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/census"
	"github.com/snakepit-go/snakepit/integration/program"
)

// oneFile is all that makes the nodes a cluster.
const oneFile = `bootstrap_expect: 3
join: [nodes.test]
cluster_secret_file: secret
`

const tools = `from snakepit import Context, tool

@tool
def count(ctx: Context) -> int:
    ctx.session.state["n"] = n = ctx.session.state.get("n", 0) + 1
    return n
`

var lastAddress atomic.Uint32

func newAddress() netip.Addr {
	n := lastAddress.Add(1)
	return netip.AddrFrom4([4]byte{10, 77, byte(1 + n/250), byte(1 + n%250)})
}

// rig has the machines of one test, and the folder with their configuration.
type rig struct {
	*testing.T

	dir      string
	timing   string
	machines []*machine
}

type machine struct {
	r       *rig
	name    string
	address netip.Addr
	data    string
	host    *exec.Cmd // nil: the machine is off
}

// newRig makes machines that are off, and whom DNS tells nothing yet.
func newRig(t *testing.T, machines int) *rig {
	t.Helper()
	if os.Getenv(insideVariable) == "" {
		t.Skip("network namespaces need root and iproute2")
	}
	r := &rig{T: t, dir: t.TempDir(), timing: "slow"}
	r.write("tools.py", tools)
	r.configure(oneFile)
	r.newSecret()
	for range machines {
		r.add()
	}
	t.Cleanup(r.close)
	return r
}

func (r *rig) close() {
	for _, m := range r.machines {
		if r.Failed() {
			r.Logf("%s at %s:\n%s", m.name, m.address, m.log())
		}
		m.kill()
	}
	r.eventually("no process is left", func() bool {
		left, err := census.Take(r.dir)
		return err == nil && len(left) == 0
	})
	for _, m := range r.machines {
		_, _ = m.try("cleanup")
	}
}

func (r *rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) write(name, content string) string {
	path := filepath.Join(r.dir, name)
	r.check(os.WriteFile(path, []byte(content), 0o644))
	return path
}

func (r *rig) configure(cluster string) {
	r.write("snakepit.yaml", "adapter: tools.py\npool_size: 1\norphan_grace: 0s\nlog_level: info\npython: "+program.Python(r.T)+"\n"+cluster)
}

// newSecret changes the secret as Kubernetes does: a link leads to a new file that all may read.
func (r *rig) newSecret() (path string) {
	path = r.write("secret-"+rand.Text(), rand.Text()+"\n")
	r.check(os.Symlink(path, path+".link"))
	r.check(os.Rename(path+".link", filepath.Join(r.dir, "secret")))
	return path
}

func (r *rig) add() *machine {
	name := fmt.Sprint("pod-", len(r.machines))
	m := &machine{r: r, name: name, address: newAddress(), data: filepath.Join(r.dir, name)}
	r.machines = append(r.machines, m)
	return m
}

// publish lets DNS tell each of the machines about all of them.
func publish(machines ...*machine) {
	for _, m := range machines {
		m.sees(machines...)
	}
}

// form starts machines, and returns the id of their cluster.
func (r *rig) form(machines ...*machine) string {
	r.Helper()
	publish(machines...)
	for _, m := range machines {
		m.start()
	}
	return r.oneCluster(machines...)
}

// oneCluster waits until the machines are ready, and all members of one sound cluster. It returns that cluster's id.
func (r *rig) oneCluster(machines ...*machine) (id string) {
	r.Helper()
	for _, m := range machines {
		m.says(readyLine)
	}
	for _, m := range machines {
		r.eventually(m.name+" finds the cluster sound", func() bool {
			s := m.status()
			id = cmp.Or(id, s.Cluster)
			if s.Cluster != id && s.Cluster != "" { // A node has no id until the log has reached it.
				r.Fatalf("%s is of cluster %s, and not of %s", m.name, s.Cluster, id)
			}
			return s.Cluster != "" && strings.HasPrefix(s.Summary, fmt.Sprintf("%d of %[1]d nodes up", len(machines))) && strings.Contains(s.Summary, "survives the loss")
		})
	}
	return id
}

func (r *rig) eventually(what string, fact func() bool) {
	r.Helper()
	poll := time.NewTicker(100 * time.Millisecond)
	defer poll.Stop()
	for began := time.Now(); !fact(); <-poll.C {
		if time.Since(began) > time.Minute {
			r.Fatalf("waited in vain until %s", what)
		}
	}
}

// sees sets what DNS tells this machine.
func (m *machine) sees(others ...*machine) {
	var addresses []netip.Addr
	for _, other := range others {
		addresses = append(addresses, other.address)
	}
	zone.Store(m.address, addresses)
}

func (m *machine) cable() string { return fmt.Sprintf("v%x", m.address.AsSlice()) }

func (m *machine) start(flags ...string) {
	log, err := os.Create(m.data + ".log")
	m.r.check(err)
	defer func() { _ = log.Close() }()
	mac := net.HardwareAddr(append([]byte{2, 0}, m.address.AsSlice()...))
	m.host = exec.CommandContext(context.Background(), "sh", slices.Concat(
		[]string{"-ec", bootScript, "boot", m.name, m.cable(), mac.String(), m.address.String()},
		[]string{binary, "serve", "-c", filepath.Join(m.r.dir, "snakepit.yaml"), "--data-dir", m.data, "--set", "timing=" + m.r.timing, "--set", "machine_id=" + m.name},
		flags)...)
	m.host.Stdout, m.host.Stderr = log, log
	m.host.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS, Pdeathsig: syscall.SIGKILL}
	m.r.check(m.host.Start())
}

// kill switches the machine off. Nothing answers at its address then.
func (m *machine) kill() {
	if m.host == nil {
		return
	}
	_ = m.host.Process.Kill()
	_ = m.host.Wait()
	_ = shell("ip link delete " + m.cable()) // it may have gone with its namespace
	m.host = nil
}

func (m *machine) loseDisk() {
	m.kill()
	m.run("cleanup")
	m.r.check(os.RemoveAll(m.data))
}

const readyLine = "\nready "

// log is the output of the machine's last start.
func (m *machine) log() string {
	content, _ := os.ReadFile(m.data + ".log")
	return "\n" + string(content)
}

func (m *machine) says(text string) {
	m.r.Helper()
	m.r.eventually(fmt.Sprintf("%s says %q", m.name, text), func() bool { return strings.Contains(m.log(), text) })
}

// waits checks that the node isn't ready, and says why.
func (m *machine) waits(why string) {
	m.r.Helper()
	m.says(why)
	if strings.Contains(m.log(), readyLine) {
		m.r.Fatalf("%s is ready", m.name)
	}
}

func (m *machine) try(args ...string) (string, error) {
	return command(append(args, "--data-dir", m.data)...)
}

func command(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var complaint strings.Builder
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%v: %w: %s", args, err, &complaint)
	}
	return strings.TrimSpace(string(out)), err
}

func (m *machine) run(args ...string) string {
	m.r.Helper()
	out, err := m.try(args...)
	m.r.check(err)
	return out
}

// counts checks that a session's next write is its nth.
func (m *machine) counts(session string, nth int) {
	m.r.Helper()
	if got := m.run("call", "count", "--session", session); got != strconv.Itoa(nth) {
		m.r.Fatalf("session %s counts %s at %s, want %d", session, got, m.name, nth)
	}
}

type status struct {
	Cluster string `json:"cluster"`
	Summary string `json:"summary"`
}

func (m *machine) status() (s status) {
	out, err := m.try("cluster", "status", "-o", "json") // it also fails for a cluster without a leader
	if json.Unmarshal([]byte(out), &s) != nil {
		m.r.Fatal(out, err)
	}
	return s
}
