package config

import (
	"time"

	"github.com/snakepit-go/snakepit/host/userfile"
)

func clusterKnobs() []Knob {
	const layer = "cluster"
	return []Knob{
		{
			Name: "cluster_listen", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkAddress,
			Text: "HOST:PORT where other nodes and clients reach this host. Default port 7070; 0: any. Empty: the host isn't in a cluster, and only listens on its socket.",
			slot: in(func(s *Settings) *string { return &s.ClusterListen }),
		},
		{
			Name: "cluster_advertise", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkAddress,
			Text: "HOST:PORT for other nodes and clients, if it differs from cluster_listen.",
			slot: in(func(s *Settings) *string { return &s.ClusterAdvertise }),
		},
		{
			Name: "join", Kind: Texts, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkAddresses,
			Text: "Addresses of nodes of the cluster to join. Also used when no known node answers any more.",
			slot: in(func(s *Settings) *[]string { return &s.Join }),
		},
		{
			Name: "join_token", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, Secret: true,
			Text: "Token to join with, from `snakepit cluster token`.",
			slot: in(func(s *Settings) *string { return &s.JoinToken }),
		},
		{
			Name: "tls_dir", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Folder with the certificates of this node or client. Empty: no encryption, which is only allowed on loopback.",
			home: userfile.ExpandFolder, slot: in(func(s *Settings) *string { return &s.TLSDir }),
		},
		{
			Name: "timing", Kind: Choice, Default: "lan", Choices: []string{"lan", "slow", "wan"}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Lengths of leases and elections: lan, slow for machines that stall, wan for slow networks. The same on all nodes; change it on one after the other.",
			slot: in(func(s *Settings) *string { return &s.Timing }),
		},
		{
			Name: "stall_allowance", Kind: Duration, Default: "3s", Min: "0s", Max: "10s", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "By how much this node's lease may grow after its machine has stood still, so that the next stall doesn't cost it its sessions. 0: it never grows.",
			slot: in(func(s *Settings) *time.Duration { return &s.StallAllowance }),
		},
		{
			Name: "remove_after", Kind: Duration, Default: "never", Min: "1s", Max: "8760h", Words: []Word{{"never", time.Duration(0)}, {"off", time.Duration(0)}}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long a node is down before the leader removes it for good, if three voters are up. The same on all nodes.",
			slot: in(func(s *Settings) *time.Duration { return &s.RemoveAfter }),
		},
		{
			Name: "rehome_after", Kind: Duration, Default: "0s", Min: "0s", Max: "24h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long sessions of a dead node wait for it before other nodes take them. The same on all nodes.",
			slot: in(func(s *Settings) *time.Duration { return &s.RehomeAfter }),
		},
		{
			Name: "spill", Kind: Int, Default: "off", Min: "1", Max: "1000000", Words: []Word{{"off", 0}}, Scope: OfPool, Layer: layer, Effect: Live,
			Text: "Calls that may wait for each slot. A further one without a session goes to another node that has its tool. off: none does.",
			slot: in(func(s *Settings) *int { return &s.Spill }),
		},
		{
			Name: "save_timeout", Kind: Duration, Default: "5s", Min: "1ms", Max: "1h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long an adapter's on_session_save may take before its session moves.",
			slot: in(func(s *Settings) *time.Duration { return &s.SaveTimeout }),
		},
		{
			Name: "max_saved", Kind: Bytes, Default: "1MiB", Min: "0", Max: "64MiB", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Largest size of what on_session_save returns for a session. 0: nothing is saved, and the session moves with its replicated state.",
			slot: in(func(s *Settings) *int64 { return &s.MaxSaved }),
		},
		{
			Name: "backup_dir", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Folder where this host writes backups of its sessions, also without a cluster. Empty: it writes none.",
			home: userfile.ExpandFolder, slot: in(func(s *Settings) *string { return &s.BackupDir }),
		},
		{
			Name: "backup_interval", Kind: Duration, Default: "1h", Min: "1s", Max: "8760h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Time between two backups in backup_dir.",
			slot: in(func(s *Settings) *time.Duration { return &s.BackupInterval }),
		},
		{
			Name: "backup_keep", Kind: Int, Default: "24", Min: "1", Max: "10000", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many of its backups this host keeps in backup_dir. It removes the oldest.",
			slot: in(func(s *Settings) *int { return &s.BackupKeep }),
		},
	}
}
