//go:build integration && linux

package containers_test

import (
	"fmt"
	"strconv"
)

// network is a network namespace without a way out. The zero pid is the machine's network.
type network struct {
	rig

	pid int // of the process that keeps the namespace
}

func (r rig) newNetwork() *network {
	if _, err := r.try("unshare", "--net", "--mount", "ip", "link", "add", "lan", "type", "bridge"); err != nil {
		r.Skipf("namespaces need root and iproute2: %v", err)
	}
	n := &network{rig: r, pid: r.background("network", "unshare", "--net", "sleep", "infinity").Process.Pid}
	r.eventually("the namespace is there", func() bool { return r.read(fmt.Sprintf("/proc/%d/comm", n.pid)) == "sleep\n" })
	r.run(n.in("ip", "link", "set", "lo", "up")...)
	return n
}

// in wraps a command so that it runs in the namespace.
func (n *network) in(command ...string) []string {
	if n.pid == 0 {
		return command
	}
	return append([]string{"nsenter", "--net", "--target", strconv.Itoa(n.pid)}, command...)
}

func (n *network) curl(args ...string) []string {
	return n.in(append([]string{"curl", "-sS", "--fail-with-body", "--noproxy", "*", "--max-time", "60"}, args...)...)
}

// call calls a tool by HTTP, always in the same session.
func (n *network) call(url, token, tool string, flags ...string) string {
	n.Helper()
	return n.run(n.curl(append(flags, url+"/v1/tools/"+tool, "-H", "Authorization: Bearer "+token, "-H", "Snakepit-Session: ann", "--json", "{}")...)...)
}
