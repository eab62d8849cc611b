package assembly

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Warnings is embed.Host.Warnings, which has its description.
func (h *Host) Warnings() []string { return h.warnings(true) }

// warnings has the texts that only operators may read if isWhole is true.
func (h *Host) warnings(isWhole bool) []string {
	all := slices.Concat(diskWarnings(h.dirs.Data(), h.registry), h.tokens.warnings(h.web != nil && h.health.checkLease() != nil),
		h.engine.SessionWarnings(context.Background()), h.unsavedWarnings(),
		h.memory.warnings(h.engine, h.stranded.warning()), h.jobs.Warnings(), h.eraser.Warnings())
	if notice := h.stopNotice(); notice != "" {
		all = append(all, notice)
	}
	if warning := h.damageWarning(); warning != "" {
		all = append(all, warning)
	}
	all = append(all, h.backups.Load().warnings()...)
	for _, p := range h.Status().Pools {
		if time.Now().Before(p.Breaker.RetryAt) {
			all = append(all, "the circuit breaker of pool "+p.Name+" is open: `snakepit pools --events` says why")
		}
		if p.NotForked != "" {
			all = append(all, fmt.Sprintf("pool %s has workers that aren't forked: %s", p.Name, p.NotForked))
		}
		if p.OutdatedSDK != "" {
			all = append(all, "pool "+p.Name+": "+p.OutdatedSDK)
		}
	}
	all = append(all, h.deploys.Warnings(isWhole)...)
	return append(all, h.stop.builds.notices()...)
}

// clusterReports has those warnings of this host that `cluster status` shows too.
func (h *Host) clusterReports() []members.Warning {
	all := []members.Warning{
		{Kind: "backup", Text: h.backups.Load().bucketWarning(), Hint: "calls go on, and the nodes keep trying; `snakepit manual backup` has the causes"},
		{Kind: "registry_damaged", Text: h.damageWarning(), Hint: "check that node's disk; the warning ends with its next start"},
		{Kind: "memory_stranded", Text: h.stranded.warning(), Hint: "roll back, or deploy code that converts the memory in on_memory_migrate"},
	}
	return slices.DeleteFunc(all, func(w members.Warning) bool { return w.Text == "" })
}

func (h *Host) damageWarning() string {
	if h.registry == nil {
		return ""
	}
	return h.registry.DamageWarning()
}

func diskWarnings(dataDir string, registry *cluster.Node) []string {
	if dataDir == "" {
		return nil
	}
	if registry != nil {
		if err := registry.DiskTrouble(); err != nil {
			return []string{"no new sessions and no changes of state: " + errdefs.Of(err).Message + "; make room on the disk of the data directory"}
		}
	}
	if d := datadir.DiskOf(dataDir); d.Size > 0 && d.Free < members.LowDisk {
		return []string{fmt.Sprintf("the disk of the data directory has %d MiB left: new sessions are refused when it's full", d.Free>>20)}
	}
	return nil
}
