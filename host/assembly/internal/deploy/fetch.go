package deploy

import (
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// fetchPatience is how long a rollout waits for a node that has its bundle. At first only the node
	// that took the upload has it, and that node may be restarting.
	fetchPatience = 20 * time.Second
	// pieceWait is how long a node may take for the next piece of a bundle.
	pieceWait = 30 * time.Second
)

// RegisterBundles lets other nodes fetch the store's bundles.
func (s *Store) RegisterBundles(r grpc.ServiceRegistrar) {
	snakepitv1.RegisterBundlesServer(r, bundlesServer{store: s})
}

type bundlesServer struct {
	snakepitv1.UnimplementedBundlesServer

	store *Store
}

// FetchBundle implements snakepitv1.BundlesServer.
func (b bundlesServer) FetchBundle(req *snakepitv1.FetchBundleRequest, stream snakepitv1.Bundles_FetchBundleServer) error {
	archive, err := b.store.openArchive(req.GetBundle())
	if err != nil {
		return errdefs.ToStatusFor(stream.Context(), err)
	}
	defer func() { _ = archive.Close() }() // it was only read
	send := func(piece []byte) error { return stream.Send(&snakepitv1.FetchBundleResponse{Data: piece}) }
	_, err = io.Copy(bundle.Sender(send), archive)
	return err
}

// fetchPatiently is fetch, repeated for fetchPatience.
func (r *Reconciler) fetchPatiently(ctx context.Context, s bundle.Rollout, v *bundle.Version) (Release, error) {
	for until := time.Now().Add(fetchPatience); ; {
		release, err := r.fetch(ctx, s, v)
		mayPass := errdefs.ReasonOf(err) == errdefs.StartFailed && len(s.GetNodes()) > 1
		if !mayPass || time.Now().After(until) || !sleep.For(ctx, lookAgain) {
			return release, err
		}
	}
}

// fetch returns the release of a version. If the store lacks the bundle, each other node is asked once.
// With an error, the release is withheld.
func (r *Reconciler) fetch(ctx context.Context, s bundle.Rollout, v *bundle.Version) (Release, error) {
	store := r.cfg.Store
	runsIt := r.runs.Dir != "" && r.runs.Dir == store.code(v.GetBundle())
	if v.GetBundle() == "" || runsIt || store.canRestore(v.GetBundle()) || store.unpackAgain(v.GetBundle()) == nil {
		return store.release(v), nil
	}
	return r.fetchFromPeers(ctx, s, v)
}

func (r *Reconciler) fetchFromPeers(ctx context.Context, s bundle.Rollout, v *bundle.Version) (Release, error) {
	store := r.cfg.Store
	answers := []string{"this node lacks it"}
	for _, n := range r.peers(s) {
		err := errdefs.FromStatus(r.fetchFrom(ctx, n.GetId(), v.GetBundle()))
		if err == nil {
			return store.release(v), nil
		}
		if errdefs.ReasonOf(err) == errdefs.DiskFull {
			return store.release(v).Withheld(), err
		}
		answers = append(answers, n.GetName()+": "+errdefs.Of(err).Message)
	}
	e := errdefs.New(errdefs.StartFailed, "no node has sent bundle %s (%s)", bundle.Short(v.GetBundle()), strings.Join(answers, "; "))
	e.Hint = "deploy the folder again, or run `snakepit deploy --remove`"
	return store.release(v).Withheld(), e
}

// peers lists the other nodes, the live ones first. A node that counts as down may be starting.
func (r *Reconciler) peers(s bundle.Rollout) []*bundle.Node {
	down := slices.DeleteFunc(slices.Clone(s.GetNodes()), func(n *bundle.Node) bool { return !n.GetDown() })
	return slices.DeleteFunc(append(s.Live(), down...), func(n *bundle.Node) bool { return n.GetId() == r.record.ID() })
}

func (r *Reconciler) fetchFrom(ctx context.Context, node, hash string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stalled := time.AfterFunc(pieceWait, cancel)
	defer stalled.Stop()
	conn, err := r.record.Dial(ctx, node)
	if err != nil {
		return err
	}
	stream, err := snakepitv1.NewBundlesClient(conn).FetchBundle(ctx, &snakepitv1.FetchBundleRequest{Bundle: hash})
	if err != nil {
		return err
	}
	return r.cfg.Store.add(hash, bundle.Receive(nil, func() (*snakepitv1.FetchBundleResponse, error) {
		stalled.Reset(pieceWait)
		return stream.Recv()
	}))
}

// unpackAgain restores the files of a bundle from its archive. A tool may have cleared its working folder.
func (s *Store) unpackAgain(hash string) error {
	archive, err := s.openArchive(hash)
	if err != nil {
		return err
	}
	defer func() { _ = archive.Close() }() // it was only read
	return s.add(hash, archive)
}
