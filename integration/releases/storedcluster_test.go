//go:build integration && unix

package releases_test

import (
	"bufio"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// clusterOpens lets a release run three nodes under TLS, and kills them. The working tree's program
// then starts them, lets a fourth join with the release's token, and restores the release's backup.
func clusterOpens(t *testing.T, old, today version) {
	t.Helper()
	names, listener := []string{"n1", "n2", "n3"}, listenerFlags(t, old)
	old.must(t, "n1", "cluster", "init-tls", "--dir", tlsDir(old, "n1"), "--client", "reports")
	nodes := []*host{old.serve(t, "n1", append(nodeFlags(t, old, "n1"), listener...)...)}
	spent := old.must(t, "n1", "cluster", "token", "--uses", "2")
	for _, name := range names[1:] {
		nodes = append(nodes, old.serve(t, name, joinFlags(t, old, name, nodes[0], spent)...))
	}
	members := awaitMembers(t, old, "n1", 3)
	for _, name := range names {
		fill(t, old, name)
	}
	old.must(t, "n2", "pools", "set", "default", "queue_size=77")
	unused := old.must(t, "n1", "cluster", "token")
	wantAccess := storeAccess(t, old, "n1", nodes[0])
	written := readWritten(t, old, "n2", 3)
	backup := filepath.Join(old.dir, "backup")
	old.must(t, "n2", "cluster", "backup", backup)
	killAll(nodes)

	nodes = restartAll(t, today, names, nodes, listener)
	if diff := cmp.Diff(members, awaitMembers(t, today, "n3", 3)); diff != "" {
		t.Errorf("the members (-written +read):\n%s", diff)
	}
	for _, name := range names {
		wantRegistry(t, today, name, written)
	}
	wantAccess(today, nodes[0])
	wantWritable(t, today, "n1", "full-n3")
	today.must(t, "client", "call", "sdk", "--host", nodes[1].ready.Address, "--set", "tls_dir="+filepath.Join(tlsDir(old, "n1"), "clients", "reports"))
	wantRefused(t, today, nodes[0], spent)
	nodes = append(nodes, today.serve(t, "n4", joinFlags(t, today, "n4", nodes[0], unused)...))
	awaitMembers(t, today, "n4", 4)
	killAll(nodes)

	today.must(t, "n1", "cluster", "restore", backup)
	restored := today.serve(t, "n1", nodeFlags(t, today, "n1")...)
	wantRegistry(t, today, "n1", written)
	wantWritable(t, today, "n1", "full-n2")
	restored.stop(t)
}

func tlsDir(v version, name string) string { return filepath.Join(v.dir, "tls-"+name) }

// nodeFlags are those of a node at a free port. The longest lease keeps a busy machine from moving sessions.
func nodeFlags(t *testing.T, v version, name string) []string {
	t.Helper()
	probe, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer probe.Close()
	return nodeFlagsAt(v, name, probe.Addr().String())
}

func nodeFlagsAt(v version, name, address string) []string {
	return []string{"--cluster-listen", address, "--tls-dir", tlsDir(v, name), "--set", "timing=wan"}
}

func joinFlags(t *testing.T, v version, name string, member *host, token string) []string {
	t.Helper()
	return append(nodeFlags(t, v, name), "--join", member.ready.Address, "--join-token", token)
}

func killAll(nodes []*host) {
	for _, n := range nodes {
		n.end(syscall.SIGKILL)
	}
}

// restartAll starts nodes together at their former addresses, the first one with more flags.
func restartAll(t *testing.T, v version, names []string, former []*host, more []string) []*host {
	t.Helper()
	var nodes []*host
	for i, name := range names {
		nodes = append(nodes, v.launch(t, name, append(nodeFlagsAt(v, name, former[i].ready.Address), more...)...))
		more = nil
	}
	for _, n := range nodes {
		n.awaitReady(t)
	}
	return nodes
}

type member struct {
	ID, Name, Status, Address string
	Voter                     bool
}

// awaitMembers waits until a node sees a leader and count members that are up, three of them voters.
func awaitMembers(t *testing.T, v version, name string, count int) map[string]member {
	t.Helper()
	members := map[string]member{}
	eventually(t, name+" sees all members up", func() bool {
		status := ask[struct {
			Leader string
			Nodes  []member
		}](t, v, name, "cluster", "status")
		voters := 0
		for _, m := range status.Nodes {
			members[m.Name] = m
			if m.Voter {
				voters++
			}
		}
		isAway := func(m member) bool { return m.Status != "up" }
		return status.Leader != "" && len(status.Nodes) == count && voters == 3 && !slices.ContainsFunc(status.Nodes, isAway)
	})
	return members
}

// wantRefused checks that a join token whose uses are spent lets no node in.
func wantRefused(t *testing.T, v version, member *host, token string) {
	t.Helper()
	late := v.launch(t, "late", joinFlags(t, v, "late", member, token)...)
	defer time.AfterFunc(waitTime, late.kill).Stop()
	if line, _ := bufio.NewReader(late.stdout).ReadString('\n'); line != "" { // empty: the host has ended
		t.Fatalf("a spent token lets a node join: %s", line)
	}
	if err := late.wait(); err == nil || !strings.Contains(late.log.String(), "unauthenticated") {
		t.Errorf("a node with a spent token ends with %v, want a refusal as unauthenticated", err)
	}
}
