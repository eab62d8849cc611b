package deploy

import (
	"context"
	"errors"
	"io"

	"github.com/snakepit-go/snakepit/internal/bundle"
)

// Bundles lists the bundles that the nodes keep, and names the bundle in force. Any goroutine may call it, and r
// may be nil.
func (r *Reconciler) Bundles() (kept []string, inForce string) {
	s := bundle.Rollout{DeployState: r.State()}
	return s.Kept(), s.InForce().GetBundle()
}

// OpenBundle opens an intact archive, which it fetches if this node lacks it. Any goroutine may call it.
func (r *Reconciler) OpenBundle(ctx context.Context, hash string) (io.ReadCloser, error) {
	store := r.cfg.Store
	store.uploads.RLock()
	defer store.uploads.RUnlock()
	if !store.canRestore(hash) && store.unpackAgain(hash) != nil {
		if _, err := r.fetchFromPeers(ctx, bundle.Rollout{DeployState: r.State()}, &bundle.Version{Bundle: hash}); err != nil {
			return nil, err
		}
	}
	archive, err := store.openIntact(hash)
	if err != nil {
		return nil, err
	}
	if _, err := archive.Seek(0, io.SeekStart); err != nil {
		return nil, errors.Join(err, archive.Close())
	}
	return archive, nil
}

// AddFromBackup checks and stores a bundle while no host runs. A host removes a bundle that its registry doesn't name.
func (s *Store) AddFromBackup(hash string, archive io.Reader) error { return s.add(hash, archive) }
