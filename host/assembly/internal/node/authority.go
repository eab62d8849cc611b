package node

import (
	"context"
	"encoding/pem"
	"os"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/assembly/internal/formation"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// CheckUpgrade fails if the running host's port is open to all, and this node would ask for certificates there. The
// upgrade would cut the node off from its cluster and from its clients.
func CheckUpgrade(ctx context.Context, cfg Config) error {
	k := cfg.Knobs
	if k.ClusterListen == "" || k.ClusterInsecure || k.TLSDir != "" || cfg.SecretFile != "" {
		return nil
	}
	if _, err := os.Stat(link.NodeFiles(cfg.DefaultTLSDir).Certificate); err == nil {
		return nil
	}
	hasOthers, err := hasOtherNodes(cfg.Dir)
	if err != nil {
		return err
	}
	if hasOthers || errdefs.ReasonOf(link.Probe(ctx, config.WithPort(k.ClusterListen), true)) == errdefs.WrongCluster {
		return errOpenCluster(cfg.DefaultTLSDir)
	}
	return nil
}

// SharedSeed returns a secret that is the same on all nodes with the key of the cluster's authority, and nil on any other node.
func (n *Node) SharedSeed() []byte {
	dir := n.cfg.Knobs.TLSDir
	if dir == "" || !link.HasAuthority(dir) {
		return nil
	}
	key, _ := os.ReadFile(link.AuthorityFiles(dir).Key) // The node has read it to make its own certificate.
	if block, _ := pem.Decode(key); block != nil {
		return block.Bytes
	}
	return nil
}

// ensureAuthority gives a node without a secret its folder of certificates. A cluster's first node makes the authority there.
func (n *Node) ensureAuthority() error {
	k := &n.cfg.Knobs
	isDefault := k.TLSDir == ""
	if isDefault && k.ClusterInsecure {
		return nil
	}
	if isDefault {
		k.TLSDir = n.cfg.DefaultTLSDir
	}
	if !lacksCertificates(k.TLSDir) {
		return nil
	}
	hasOthers, err := hasOtherNodes(n.cfg.Dir)
	switch {
	case err != nil:
		return err
	case hasOthers && isDefault:
		return errOpenCluster(k.TLSDir)
	case n.isMember && !isDefault, !n.isMember && len(k.Join) > 0:
		return nil // The cluster has an authority.
	}
	return formation.MakeAuthority(n.cfg.Dir, k.TLSDir)
}

// lacksCertificates is false for a folder that can't be read, so that the node reports that when it reads the files.
func lacksCertificates(dir string) bool {
	files := link.NodeFiles(dir)
	_, err := os.Stat(files.Certificate)
	return os.IsNotExist(err) && !link.HasAuthority(dir)
}

// hasOtherNodes reports whether the registry in a folder is that of a cluster which other nodes have been in.
func hasOtherNodes(dir string) (bool, error) {
	belongs, err := cluster.Belongs(dir)
	if err != nil {
		return false, err
	}
	isAlone, err := cluster.Alone(dir)
	return belongs != "" && !isAlone, err
}

func errOpenCluster(tlsDir string) *errdefs.Error {
	e := errdefs.New(errdefs.InvalidConfig, "this node's cluster has run without TLS, or its certificates aren't in %s, and a cluster's port must authenticate", tlsDir)
	e.Hint = "to keep the port open to all users of this machine, set cluster_insecure=true on each node: in its configuration file before an upgrade, or with --set at a restart. " +
		"To close the port, stop all nodes, and start them with the same join, bootstrap_expect and cluster_secret_file; clients then need certificates. `snakepit manual cluster` has the steps"
	return e
}
