package config

import (
	"cmp"
	"net"
	"os"
	"regexp"
	"strings"

	"github.com/snakepit-go/snakepit/internal/userfile"
)

func formationKnobs() []Knob {
	const layer = "cluster"
	return []Knob{
		{
			Name: "bootstrap_expect", Kind: Int, Default: "off", Min: "1", Max: "13", Words: []Word{{"off", 0}}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many new nodes must find each other by `join` before they found a cluster. Set it to the number of nodes. It needs `cluster_secret_file`. If it's off, a node with a secret only joins, or without `join` founds a cluster by itself.",
			slot: in(func(s *Settings) *int { return &s.BootstrapExpect }),
		},
		{
			Name: "cluster_secret_file", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "A file with a random secret of at least 16 bytes that all nodes share. With it, a node joins without a token and gets its certificates by itself, and its name and address default to the machine's. A new secret in the file holds at once. The file holds text or raw bytes, and may be a link with any owner and mode.",
			home: userfile.Expand, slot: in(func(s *Settings) *string { return &s.ClusterSecretFile }),
		},
	}
}

// ClusterSecretPath returns the knob cluster_secret_file. It treats a relative path as [Config.DataDirectory] does.
func (c *Config) ClusterSecretPath() string {
	return c.whole("cluster_secret_file", c.ClusterSecretFile)
}

// judgeFormation checks the knobs of a node that forms its cluster by itself, and derives its name and port.
func (r *rules) judgeFormation(d *draft) {
	s := &d.values
	refuse := func(knob, why string) { r.reader.fault(d.origins[knob], knob, "%s", why) }
	if s.ClusterSecretFile == "" && s.BootstrapExpect == 0 {
		return
	}
	d.derive("cluster_listen", net.JoinHostPort("0.0.0.0", joinPort(s.Join)), "cluster_secret_file")
	d.derive("node", machineName(), "cluster_secret_file")
	host, port, _ := net.SplitHostPort(WithPort(s.ClusterListen)) // checkAddress has accepted it
	everywhere := host == "" || net.ParseIP(host).IsUnspecified()
	switch {
	case s.ClusterSecretFile == "":
		refuse("bootstrap_expect", "it needs cluster_secret_file, with which the nodes authenticate each other: `openssl rand -hex 32` makes a secret")
	case s.BootstrapExpect > 1 && len(s.Join) == 0:
		refuse("bootstrap_expect", "it needs join: the addresses of the nodes, or a DNS name that has them")
	case s.ClusterListen == "" || (everywhere && port == "0"):
		refuse("cluster_listen", "with cluster_secret_file it needs a port that the other nodes know")
	case s.Node == "":
		refuse("node", "with cluster_secret_file it can't be empty: leave it out to use the machine's name")
	case s.JoinToken != "":
		r.warn(d, "join_token", "join_token", "it isn't used beside cluster_secret_file")
	}
}

// joinPort is the port that all addresses have, or else ClusterPort.
func joinPort(addresses []string) string {
	shared := ""
	for _, address := range addresses {
		_, port, _ := net.SplitHostPort(WithPort(address)) // checkAddress has accepted it
		if shared != "" && port != shared {
			return ClusterPort
		}
		shared = port
	}
	return cmp.Or(shared, ClusterPort)
}

// machineName is the machine's host name, in the characters that a node's name may have.
func machineName() string {
	const longest = 64
	name, _ := os.Hostname() // without one, the node is called "node"
	name = strings.TrimLeft(regexp.MustCompile(`[^A-Za-z0-9_.-]`).ReplaceAllString(name, "-"), "_.-")
	return cmp.Or(name[:min(len(name), longest)], "node")
}
