package deploy

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/fsm"
)

// withPeer is a registry with a second member.
type withPeer struct {
	*cluster.Node

	peer fsm.Member
}

func (r withPeer) Members() []fsm.Member {
	return []fsm.Member{{ID: r.ID(), Name: "here", Status: fsm.StatusUp}, r.peer}
}

// badFirstVersion runs all versions but the first.
type badFirstVersion struct {
	Pools

	build func(context.Context) error
}

func (badFirstVersion) Prepare(context.Context, Release, func(string)) ([]string, error) {
	time.Sleep(5 * time.Second)
	return nil, nil
}

func (p badFirstVersion) Switch(ctx context.Context, r Release, _ func(string)) error {
	if r.Number == 1 && !r.IsWithheld() {
		return p.build(ctx)
	}
	return nil
}

// lateNode has missed version 1, which its peer runs.
func lateNode(t *testing.T, peer fsm.Member, build func(context.Context) error) *Reconciler {
	t.Helper()
	node, err := cluster.Open(t.Context(), cluster.Config{Dir: t.TempDir()})
	check(t, err)
	t.Cleanup(func() { _ = node.Close() })
	r := NewReconciler(Config{
		Registry: withPeer{node, peer}, Store: NewStore(t.TempDir()), Pools: badFirstVersion{build: build}, Logger: hclog.NewNullLogger(), Redact: strings.Clone,
	})
	hash, archive := packed(t)
	check(t, r.cfg.Store.add(hash, bytes.NewReader(archive)))
	check(t, r.record.update(t.Context(), func(s bundle.Rollout) error {
		s.Versions = []*bundle.Version{{Number: 1, Bundle: hash, Pools: []string{"default"}, Outcome: bundle.Done}}
		s.Current, s.Node(peer.ID).Runs = 1, 1
		return nil
	}))
	return r
}

func TestHungCatchUpHoldsUpNoRollout(t *testing.T) {
	t.Parallel()
	for _, atStart := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := lateNode(t, fsm.Member{ID: "peer", Status: fsm.StatusDown}, func(ctx context.Context) error {
				<-ctx.Done()
				return ctx.Err()
			})
			ctx, cancel := context.WithTimeout(t.Context(), 2*catchUpWait)
			defer cancel()
			time.AfterFunc(time.Second, func() {
				server := Server{Reconciler: r, Who: func(context.Context) string { return "ann" }}
				if _, err := server.RollBackDeploy(ctx, nil); err != nil {
					t.Error(err)
				}
			})
			if atStart {
				check(t, r.Start(ctx, func(ctx context.Context, release Release) error { return r.cfg.Pools.Switch(ctx, release, nil) }))
			}
			r.Run(ctx)
			if s := r.State(); s.GetCurrent() != 2 {
				t.Errorf("at the start: %t; the rollback isn't in force: %v", atStart, s)
			}
		})
	}
}

func TestNodeThatCannotCatchUpStopsAnsweringWithOtherCode(t *testing.T) {
	t.Parallel()
	for _, peer := range []fsm.Member{{ID: "live", Status: fsm.StatusUp}, {ID: "dead", Status: fsm.StatusDown}} {
		synctest.Test(t, func(t *testing.T) {
			failure := errors.New("no such package")
			r := lateNode(t, peer, func(context.Context) error { return failure })
			run := func() {
				ctx, cancel := context.WithTimeout(t.Context(), maxRetry+time.Second)
				defer cancel()
				r.Run(ctx)
			}
			run()
			if r.runs.IsWithheld() != peer.Serves() || len(r.Warnings(true)) != 1 {
				t.Errorf("with a %s peer it runs %+v, and warns of %q", peer.ID, r.runs, r.Warnings(true))
			}
			if public := r.Warnings(false); len(public) != 1 || !strings.HasSuffix(public[0], ": the role operate shows why") {
				t.Errorf("the role read gets %q", public)
			}
			failure = nil
			run()
			if r.runs.Dir == "" || len(r.Warnings(true)) > 0 {
				t.Errorf("once it can build, it runs %+v, and warns of %q", r.runs, r.Warnings(true))
			}
		})
	}
}

func TestNodeThatHasMissedADeployForwardsWhileItBuilds(t *testing.T) {
	t.Parallel()
	for runs, want := range map[uint64]bool{0: true, 2: false} { // Version 2 is that of a failed rollout.
		synctest.Test(t, func(t *testing.T) {
			var r *Reconciler
			forwards := false
			r = lateNode(t, fsm.Member{ID: "peer", Status: fsm.StatusUp}, func(context.Context) error {
				forwards = r.runs.IsWithheld()
				return nil
			})
			r.runs.Number = runs
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			r.Run(ctx)
			if forwards != want || r.runs.Dir == "" {
				t.Errorf("from version %d: it forwards during the build: %t; then it runs %+v", runs, forwards, r.runs)
			}
		})
	}
}
