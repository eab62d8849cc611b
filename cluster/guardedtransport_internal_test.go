package cluster

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

func TestOnlyAFollowerTakesHeartbeatsBesideRaftsMainLoop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg, log := raft.DefaultConfig(), raft.NewInmemStore()
		cfg.LocalID, cfg.LogOutput = "a", io.Discard
		address, transport := raft.NewInmemTransport("")
		r, err := raft.NewRaft(cfg, &raft.MockFSM{}, log, log, raft.NewInmemSnapshotStore(), transport)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = r.Shutdown().Error() }()
		hangs := false
		g := &guardedTransport{hangs: func() bool { return hangs }}
		g.raft.Store(r)
		asFollower := g.needsMainLoop()
		r.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: address}}})
		<-r.LeaderCh()
		asLeader := g.needsMainLoop()
		hangs = true
		if asFollower || !asLeader || g.needsMainLoop() {
			t.Errorf("as a follower %v, as a leader %v, with a hanging disk %v", asFollower, asLeader, g.needsMainLoop())
		}
	})
}
