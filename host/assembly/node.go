package assembly

import (
	"cmp"
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/assembly/internal/node"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/joining"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// defaultTLSFolder is in the data directory, and has a node's certificates unless tls_dir is set.
const defaultTLSFolder = "tls"

// openNode opens the cluster's port and the node's registry. It blocks until the registry has
// caught up, or has waited in vain for a majority. After an error, closeFiles closes what is open.
func (h *Host) openNode(ctx context.Context) (err error) {
	if h.dirs.Data() == "" {
		e := errdefs.New(errdefs.InvalidConfig, "a node of a cluster needs a data directory")
		e.Hint = "give it one: its Raft log must survive a restart"
		return e
	}
	if hasOthersToAsk := len(h.set.host.Join) > 0 && h.set.host.BootstrapExpect != 1; !hasOthersToAsk {
		if err := datadir.CheckRegistry(h.dirs.Data()); err != nil {
			return err
		}
	}
	defer h.announceWait()()
	if h.node, err = node.Listen(ctx, h.nodeConfig()); err != nil {
		return err
	}
	if h.registry, err = h.node.OpenRegistry(ctx); err != nil {
		return err
	}
	h.markRegistry()
	if err := h.node.AwaitQuorum(ctx); err != nil {
		return err
	}
	if !h.set.hasName() {
		h.set.host.Node, h.record.Node = h.registry.ID(), h.registry.ID()
	}
	return nil
}

func (h *Host) nodeConfig() node.Config {
	return node.Config{
		Knobs: h.set.host, Named: h.set.hasName(), Version: h.record.Version, Machine: h.set.machine(),
		SecretFile: h.set.loaded.ClusterSecretPath(), DefaultTLSDir: h.dirs.InData(defaultTLSFolder), NamedByMachine: h.set.loaded.Origin("node").Kind == config.Derived,
		Dir: h.dirs.Registry(), RunBases: h.dirs.RunBases(), Launcher: h.launcher.Launcher, Logger: h.logger,
		OnEvent: h.telemetry.ClusterEvent, OnOverrides: h.applied.onOverrides, Upgrading: h.upgrader.upgrading.Load, StopHost: h.stop.begin,
		Services: h.registerPeerServices, FailingPools: h.failingPools, Reports: h.clusterReports, Evacuate: h.memory.evacuate,
		IsRevoked: h.tokens.roster.IsRevoked,
	}
}

// hasName reports whether the configuration names the host. The default name is the
// same on all hosts, so a node of a cluster can't use it.
func (s *settings) hasName() bool { return !s.loaded.Origin("node").IsDefault() }

func (s *settings) machine() driver.MachineID {
	return driver.MachineID{
		Machine: cmp.Or(s.host.MachineID, proc.MachineID()), Boot: proc.BootID(), PIDNamespace: proc.PIDNamespace(),
	}
}

// Cluster returns this host's node; nil for a host by itself.
func (h *Host) Cluster() *cluster.Node {
	if h.node == nil {
		return nil
	}
	return h.registry
}

// ClusterAddress is embed.Host.ClusterAddress, which has its description.
func (h *Host) ClusterAddress() string {
	if h.node == nil {
		return ""
	}
	return h.node.Addr()
}

// Quorum is embed.Host.Quorum, which has its description.
func (h *Host) Quorum() bool { return h.node == nil || h.node.Quorum() }

// Left reports whether this host's node has left its cluster, or is leaving it. The host then ends by itself.
func (h *Host) Left() bool { return h.node != nil && h.node.Leaving() }

// Leave is embed.Host.Leave, which has its description.
func (h *Host) Leave(ctx context.Context) error {
	if err := h.refuseEnded(); err != nil {
		return err
	}
	if h.node == nil {
		return errdefs.New(errdefs.Conflict, "this host isn't a node of a cluster")
	}
	if err := h.node.PrepareLeave(ctx); err != nil {
		return err
	}
	return h.Shutdown(ctx)
}

// announceWait lets `status` and `stop` find a host that doesn't listen yet.
func (h *Host) announceWait() (withdraw func()) {
	if h.inherited != nil || len(h.launcher.Survivors()) > 0 { // Workers need an orderly stop, after the start.
		return func() {}
	}
	return joining.Announce(h.record)
}

// pauseNode tells the other nodes that this node restarts within a time, so that they leave its
// sessions to its next start.
func pauseNode(ctx context.Context, n *node.Node, logger hclog.Logger, within time.Duration) {
	if n == nil {
		return
	}
	if err := n.Pause(ctx, within); err != nil {
		logger.Warn("other nodes may take over this node's sessions meanwhile", "error", err)
	}
}
