package deploy

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/bundle/packing"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func packed(t *testing.T) (hash string, archive []byte) {
	t.Helper()
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "tools.py"), nil, 0o600))
	folder, err := packing.Scan(dir)
	check(t, err)
	var b bytes.Buffer
	check(t, folder.Pack(&b))
	hash, err = folder.Hash()
	check(t, err)
	return hash, b.Bytes()
}

func TestStoreTakesOnlyAWholeBundleUnderItsHash(t *testing.T) {
	t.Parallel()
	s := NewStore(t.TempDir())
	hash, archive := packed(t)
	for name, content := range map[string][]byte{hash: archive[:1024], strings.Repeat("0", 64): archive, "../" + hash[3:]: archive} {
		if err := s.add(name, bytes.NewReader(content)); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
			t.Errorf("%s: %v", name, err)
		}
	}
	if left := namesIn(s.inBundles()); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

// withDeadPeer is a registry whose other member is down.
type withDeadPeer struct{ *cluster.Node }

func (r withDeadPeer) Members() []fsm.Member {
	return []fsm.Member{{ID: r.ID(), Name: "here", Status: fsm.StatusUp}, {ID: "dead", Name: "taker", Status: fsm.StatusDown}}
}

// hungBuild never ends a preparation by itself.
type hungBuild struct{ Pools }

func (hungBuild) Prepare(ctx context.Context, _ Release, _ func(string)) ([]string, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestRolloutFailsWhenItsBundleIsLostOrItsBuildHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node, err := cluster.Open(t.Context(), cluster.Config{Dir: t.TempDir()})
		check(t, err)
		defer node.Close()
		r := NewReconciler(Config{
			Registry: withDeadPeer{node}, Store: NewStore(t.TempDir()), Pools: hungBuild{}, Logger: hclog.NewNullLogger(), Redact: strings.Clone,
		})
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		running.Go(func() { r.Run(ctx) })
		hash, archive := packed(t)
		failsWithin := func(limit time.Duration, want string) {
			server := Server{Reconciler: r, Who: func(context.Context) string { return "ann" }}
			v, err := server.change(ctx, false, func(s bundle.Rollout) (*bundle.Version, error) { return s.Deploy(hash, []string{"default"}) })
			check(t, err)
			time.Sleep(limit + 2*time.Second)
			if s := (bundle.Rollout{DeployState: r.State()}); s.GetRollout() != 0 || !strings.Contains(s.Version(v.GetNumber()).GetError(), want) {
				t.Errorf("%v, want a failure with %q", s, want)
			}
		}
		failsWithin(fetchPatience, "no node has sent bundle")
		check(t, r.cfg.Store.add(hash, bytes.NewReader(archive)))
		failsWithin(prepareWait, "wasn't built and tried within 1h")
	})
}
