//go:build integration && linux

package failover_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// These programs call the session ann at the address in their first argument.
const (
	httpCaller = `import http.client, sys, time
c = http.client.HTTPConnection(sys.argv[1])
began = time.monotonic()
c.request("POST", "/v1/tools/add", '{"n": 99}', {"Content-Type": "application/json", "Snakepit-Session": "ann", "Idempotency-Key": sys.argv[3], "Authorization": "Bearer " + sys.argv[2]})
r = c.getresponse()
print(r.status, f"after {time.monotonic() - began:.3f} s", r.read().decode())`
	pythonCaller = `import sys
from snakepit.client import Client
with Client(sys.argv[1], tls_dir=sys.argv[2]) as client:
    print(client.using(session="ann").call("add", n=4))`
)

// runIn runs a program in a namespace, and returns its output.
func (s *site) runIn(name string, argv ...string) string {
	s.t.Helper()
	out, err := s.lan.command(name, argv...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%v: %s", err, out)
	}
	return string(out)
}

func TestFollowerThatIsCutFromTheOwnerCallsThroughAThirdNode(t *testing.T) {
	slow.System(t)
	const web, keepalive = "127.0.0.1:9568", 12 * time.Second
	s := newSite(t)
	for _, n := range s.nodes {
		n.set = []string{"http_listen=" + web, "socket=" + n.data + ".sock"}
	}
	s.start()
	leader, python, tls := s.leader(), program.Python(t), s.clientTLS()
	followers := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return n == leader })
	owner, entry := followers[0], followers[1]
	token := strings.TrimSpace(entry.tool("token", "create", "shop"))
	post := func(key string) string { return s.runIn(entry.name, python, "-c", httpCaller, web, token, key) }
	post("first") // A token has sessions of its own.
	owner.tool("call", "add", "n=1", "--session", "ann")
	for _, id := range regexp.MustCompile(`(?m)^\S*ann\b`).FindAllString(owner.tool("sessions"), -1) {
		owner.tool("sessions", "move", id, owner.name)
	}
	entry.tool("call", "add", "n=2", "--session", "ann")

	// The call is sent over a connection that was good a moment ago, and whose end TCP shows only much later.
	c := s.clients()[slices.Index(s.nodes, entry)]
	add := func() error {
		return c.Call(t.Context(), "add", map[string]int{"n": 5}, nil, snakepit.Session("ann"), snakepit.Idempotent())
	}
	if err := add(); err != nil {
		t.Fatal(err)
	}
	s.lan.cut(owner.name, entry.name)
	began := time.Now()
	err := add()
	t.Logf("after %s: %v", time.Since(began), err)
	if err != nil || time.Since(began) >= keepalive {
		t.Error("want an answer before the connection breaks")
	}

	s.eventually("the cut in the status", func() bool { return strings.Contains(leader.tool("cluster", "status"), entry.name+" can't reach") })
	first := post("relayed")
	again := post("relayed")
	t.Log(first, again)
	_, result, _ := strings.Cut(first, " s ")
	if !strings.HasPrefix(first, "200 ") || !strings.Contains(result, owner.name) || !strings.HasSuffix(again, result) {
		t.Fatalf("got %s and %s, want the same answer of %s twice", first, again, owner.name)
	}
	entry.tool("sessions", "copy", "ann", "twin")
	entry.tool("sessions", "close", "twin")
	for _, got := range []string{ // Both clients learn of the other nodes from entry.
		s.runIn("client", binary, "call", "add", "n=3", "--session", "ann", "--host", entry.addr, "--set", "tls_dir="+tls),
		s.runIn("client", python, "-c", pythonCaller, entry.addr, tls),
	} {
		if !strings.Contains(got, owner.name) {
			t.Errorf("got %s, want the answer of %s", got, owner.name)
		}
	}

	s.lan.mend(owner.name, entry.name)
	s.end()
}
