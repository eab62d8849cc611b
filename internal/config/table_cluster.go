package config

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

func clusterKnobs() []Knob {
	const layer = "cluster"
	return []Knob{
		{
			Name: "cluster_listen", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkAddress,
			Text: "The HOST:PORT at which this host listens for other nodes and for clients. The default port is 7070, and port 0 picks any free port. If it's empty, the host isn't in a cluster. With `cluster_secret_file`, the default is all interfaces, at the port of `join`. Use a fixed port if clients connect here: port 0 gives another one at each upgrade.",
			slot: in(func(s *Settings) *string { return &s.ClusterListen }),
		},
		{
			Name: "cluster_advertise", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkAddress,
			Text: "The HOST:PORT at which other nodes and clients reach this node, if that differs from `cluster_listen`. With `cluster_secret_file`, the default is the machine's address that is in `join`, or else the one on the route to the other nodes.",
			slot: in(func(s *Settings) *string { return &s.ClusterAdvertise }),
		},
		{
			Name: "join", Kind: Texts, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkAddresses,
			Text: "Addresses of nodes of the cluster that this host should join. A member also tries these addresses when none of the nodes that it knows answers. With `cluster_secret_file`, a name stands for all its addresses, and the node's own may be among them.",
			slot: in(func(s *Settings) *[]string { return &s.Join }),
		},
		{
			Name: "join_token", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, Secret: true,
			Text: "The token with which this host joins a cluster. `snakepit cluster token` creates one.",
			slot: in(func(s *Settings) *string { return &s.JoinToken }),
		},
		{
			Name: "tls_dir", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The folder with the cluster certificates of this node or client. A node's default is `tls` in its data directory, and a cluster's first node makes the authority there. Each node needs a folder of its own. Only their owner may read its keys, or also the group if root owns them.",
			home: userfile.ExpandFolder, slot: in(func(s *Settings) *string { return &s.TLSDir }),
		},
		{
			Name: "cluster_insecure", Kind: Bool, Default: "false", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Whether a node without `tls_dir` and `cluster_secret_file` opens the cluster's port without TLS. Every user of the machine can then do everything there. It's allowed only on loopback. Give all nodes the same value.",
			slot: in(func(s *Settings) *bool { return &s.ClusterInsecure }),
		},
		{
			Name: "timing", Kind: Choice, Default: "lan", Choices: []string{"lan", "slow", "wan"}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The lengths of leases and elections. Use lan normally, slow for machines that stall, and wan for slow networks. Give all nodes the same value. To change it, upgrade one node after the other.",
			slot: in(func(s *Settings) *string { return &s.Timing }),
		},
		{
			Name: "stall_allowance", Kind: Duration, Default: "3s", Min: "0s", Max: "10s", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How much longer this node's lease may become after its machine has stalled. The longer lease lets the node keep its sessions through the next stall. With 0, the lease never grows. After a stall of 0.35 s or more, the lease grows by twice that stall for 15 minutes. If the node is lost, its sessions move after 1.25 times its lease.",
			slot: in(func(s *Settings) *time.Duration { return &s.StallAllowance }),
		},
		{
			Name: "remove_after", Kind: Duration, Default: "never", Min: "1s", Max: "8760h", Words: []Word{{"never", time.Duration(0)}, {"off", time.Duration(0)}}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long a node must be down before the leader removes it for good. The leader does so only while three voters are up. Each new leader counts the time from zero. Give all nodes the same value. A node stays while it has the last copy of a checkpoint. Other nodes get a removed node's local sessions.",
			slot: in(func(s *Settings) *time.Duration { return &s.RemoveAfter }),
		},
		{
			Name: "rehome_after", Kind: Duration, Default: "0s", Min: "0s", Max: "24h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long the sessions of a dead node wait for it to come back, before other nodes take them. Give all nodes the same value.",
			slot: in(func(s *Settings) *time.Duration { return &s.RehomeAfter }),
		},
		{
			Name: "spill", Kind: Int, Default: "off", Min: "1", Max: "1000000", Words: []Word{{"off", 0}}, Scope: OfPool, Layer: layer, Effect: Live,
			Text: "If more calls than this are waiting for each slot of the pool, a further call without a session goes to another node that has its tool. With off, such calls wait on this node.",
			slot: in(func(s *Settings) *int { return &s.Spill }),
		},
		{
			Name: "save_timeout", Kind: Duration, Default: written(defaults.SaveTimeout), Min: "1ms", Max: "1h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long the adapter's on_session_save may take when a session moves or sleeps. In a stop it gets at least a minute, unless you set `shutdown_timeout`.",
			slot: in(func(s *Settings) *time.Duration { return &s.SaveTimeout }),
		},
		{
			Name: "max_saved", Kind: Bytes, Default: formatBytes(defaults.MaxSaved), Min: "0", Max: "64MiB", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How much on_session_save may return for one session. In a worker that has to end it may return 64 MiB. With 0, nothing is saved, and a session moves with only its replicated state.",
			slot: in(func(s *Settings) *int64 { return &s.MaxSaved }),
		},
		{
			Name: "move_without_save", Kind: Bool, Default: "false", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "If on_session_save fails, or exceeds save_timeout or max_saved, a reload, `sessions move` and `cluster rebalance`, `drain` and `leave` move the session all the same, and on_session_restore gets saved=None. So it does after an upgrade or a stop. Otherwise those commands and an upgrade fail, and the session stays in its worker; after a stop its calls fail until `sessions accept-loss`.",
			slot: in(func(s *Settings) *bool { return &s.MoveWithoutSave }),
		},
		{
			Name: "backup_dir", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The folder, or `s3://BUCKET/PREFIX`, into which this host writes backups of its sessions on a schedule. This also works without a cluster. If it's empty, the host writes no backups. In a bucket, the nodes of a cluster take turns. In a folder, the files are named snakepit-NODE-TIME.backup, with the beginning of the node's id and the time in UTC.",
			home: userfile.ExpandFolder, check: checkBackupDir, slot: in(func(s *Settings) *string { return &s.BackupDir }),
		},
		{
			Name: "backup_interval", Kind: Duration, Default: "1h", Min: "1s", Max: "8760h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The time between two backups in `backup_dir`.",
			slot: in(func(s *Settings) *time.Duration { return &s.BackupInterval }),
		},
		{
			Name: "backup_keep", Kind: Int, Default: "24", Min: "1", Max: "10000", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many of its own backups this host keeps in a folder, or how many the cluster keeps under a prefix in a bucket. It deletes the oldest, in a folder also before they would fill the disk. Partial backups count too, but the newest complete one always stays.",
			slot: in(func(s *Settings) *int { return &s.BackupKeep }),
		},
		{
			Name: "backup_memory", Kind: Bool, Default: "true", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Whether backups include the checkpoints of `ctx.session.memory`. Each backup in a folder is as large as all checkpoints of the cluster. With false, restored sessions have their state and an empty memory.",
			slot: in(func(s *Settings) *bool { return &s.BackupMemory }),
		},
		{
			Name: "backup_encryption", Kind: Choice, Default: "bucket", Choices: []string{"bucket", "AES256", "aws:kms"}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The server-side encryption that a backup asks of a bucket's store. With `bucket`, the bucket's default applies. The knob doesn't encrypt a backup in a folder, or the chunks that the bucket already has.",
			slot: in(func(s *Settings) *string { return &s.BackupEncryption }),
		},
		{
			Name: "backup_kms_key", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The id, alias or ARN of the key with which the store encrypts backups. It sets `backup_encryption` to `aws:kms`. If it's empty, the store chooses the key.",
			slot: in(func(s *Settings) *string { return &s.BackupKMSKey }),
		},
		{
			Name: "backup_addressing", Kind: Choice, Default: "auto", Choices: []string{"auto", "path", "virtual"}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Where a request to the store names the bucket: in the `path`, or with `virtual` in the host name. `auto` is `path` if AWS_ENDPOINT_URL is set, and otherwise `virtual`. An IP address always gets `path`. The commands that restore read this knob too.",
			slot: in(func(s *Settings) *string { return &s.BackupAddressing }),
		},
	}
}
