//go:build integration && linux

package deploys_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// TestLargestClusterKeepsItsSessionsThroughFailovers logs the figures that docs/performance.md has of 13 nodes.
func TestLargestClusterKeepsItsSessionsThroughFailovers(t *testing.T) {
	slow.Test(t)
	const size, sessionsEach = 13, 10
	s := newSite(t)
	timed := func(what string, do func()) {
		began := time.Now()
		do()
		t.Logf("%s: %.1f s", what, time.Since(began).Seconds())
	}
	var nodes []*node
	timed("the cluster forms", func() { nodes = s.fromOneFile(size) })
	timed("a deploy", func() { nodes[0].want("deploy "+s.shop("one", "Line", ""), "exit 0…nodes=13/13") })
	clients := map[*node]*client.Client{}
	for _, n := range nodes {
		c, err := client.Dial(t.Context(), filepath.Join(s.dir, n.name+".sock"))
		s.check(err)
		t.Cleanup(func() { _ = c.Close() })
		clients[n] = c
	}
	round := 0
	callAll := func() {
		round++
		var calling sync.WaitGroup
		for i := range size * sessionsEach {
			calling.Go(func() {
				var got string
				call := func() error {
					return clients[nodes[(i+round)%len(nodes)]].Call(t.Context(), "add", nil, &got, snakepit.Session(fmt.Sprint("s", i)))
				}
				err := call()
				if errdefs.ReasonOf(err) == errdefs.HostUnreachable { // Its node hadn't yet seen the connection to the killed one end.
					err = call()
				}
				if err != nil || !strings.HasPrefix(got, fmt.Sprint(round, " of")) {
					t.Errorf("call %d of session %d: %q, %v", round, i, got, err)
				}
			})
		}
		calling.Wait()
	}
	callAll()
	timed("all sessions answer through another node", callAll)
	for _, role := range []string{"voter", "leader"} {
		status := nodes[0].run("cluster", "status")
		victim := slices.IndexFunc(nodes, func(n *node) bool { return regexp.MustCompile(`(?m)^` + n.name + ` +up +` + role).MatchString(status) })
		if victim < 0 {
			t.Fatalf("no node is a %s:\n%s", role, status)
		}
		timed("all sessions answer after the kill of a "+role, func() {
			nodes[victim].kill()
			nodes = slices.Delete(nodes, victim, victim+1)
			callAll()
		})
	}
	for _, n := range nodes { // Orderly stops would pass the sessions from node to node.
		n.kill()
	}
}

// fromOneFile starts nodes that found a cluster together, and waits until five of them vote.
func (s *site) fromOneFile(size int) []*node {
	s.write("secret", "the same on all machines of this test\n")
	var addresses []string
	for range size {
		addresses = append(addresses, program.FreeAddress(s.T))
	}
	s.write("cluster.yaml", fmt.Sprintf("bootstrap_expect: %d\njoin: [%s]\ncluster_secret_file: secret\nsession_durability: sync\nqueue_timeout: 1m\ntiming: %s\n",
		size, strings.Join(addresses, ", "), cmp.Or(os.Getenv("SNAKEPIT_TEST_TIMING"), "slow")))
	nodes := make([]*node, size)
	var starting sync.WaitGroup
	for i, address := range addresses {
		name := fmt.Sprint("n", i+1)
		starting.Go(func() {
			nodes[i] = s.host(name, "--config=cluster.yaml", "--cluster-listen="+address, "--set=socket="+filepath.Join(s.dir, name+".sock"))
		})
	}
	starting.Wait()
	if s.Failed() {
		s.FailNow()
	}
	s.eventually("five nodes vote", func() bool {
		return strings.Count(nodes[0].run("cluster", "status", "-o", "json"), `"voter": true`) == 5
	})
	return nodes
}
