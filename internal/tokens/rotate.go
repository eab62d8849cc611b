package tokens

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Rotation asks for a token's new secret.
type Rotation struct {
	Name    string
	Overlap time.Duration // how long the former secret stays valid
	Expires time.Time     // the token's new end; zero: it stays
}

// apply returns the token with a new secret.
func (r Rotation) apply(t access.Token) (next access.Token, secret string, err error) {
	if t.Certificate {
		e := errdefs.New(errdefs.InvalidArguments, "token %s is for a client certificate, and has no secret", t.Name)
		e.Hint = "give the client a new certificate with the same common name"
		return next, "", e
	}
	if next, secret, err = access.Mint(t); err != nil {
		return next, "", err
	}
	next.Former = access.FormerSecret{Hash: t.Hash, Until: time.Now().Add(r.Overlap).UTC()}
	if !t.Expires.IsZero() && t.Expires.Before(next.Former.Until) {
		next.Former.Until = t.Expires
	}
	if !r.Expires.IsZero() {
		next.Expires = r.Expires
	}
	return next, secret, nil
}

// Rotate implements [Admin]. One write to the registry replaces a shared token. Each node that reads the new token revokes the
// former one, whose secret lives on in the new token.
func (s *Set) Rotate(ctx context.Context, r Rotation) (Outcome, error) {
	if !s.cfg.AreAllCurrent() {
		return Outcome{}, errdefs.New(errdefs.VersionMismatch, "nodes of an earlier version would refuse the former secret at once; upgrade all nodes first")
	}
	s.readTables()
	files := s.removeRevokedFiles()
	known := s.state.Load()
	former, isShared := known.Shared[r.Name]
	if !isShared {
		s.filing.Lock()
		defer s.filing.Unlock()
		defer func() { _, _ = s.cfg.Store.Files() }() // the store logs the error
		return known.rotateFile(r, files)
	}
	t, secret, err := r.apply(former.Token)
	if err != nil {
		return Outcome{}, err
	}
	// The token stays as old as it was, so a revocation that hasn't arrived yet ends it.
	if err := s.tables.share(ctx, entry{ID: idOf(t), Made: former.Made, Token: t}, known); err != nil {
		return Outcome{}, err
	}
	s.spread(ctx)
	return Outcome{Secret: secret, Shared: s.cfg.IsNode}, nil
}

// Rotate implements [Admin] for a token that only a file has.
func (d DataDir) Rotate(_ context.Context, r Rotation) (Outcome, error) {
	s, err := d.load()
	if err != nil {
		return Outcome{}, err
	}
	if _, isShared := s.Shared[r.Name]; isShared {
		return Outcome{}, d.errNoHost("rotate the cluster's token " + r.Name)
	}
	files, _ := access.List(d.Folder()) // a wrong file gives no token
	return s.rotateFile(r, files)
}

func (s *state) rotateFile(r Rotation, files []access.Token) (out Outcome, err error) {
	t, found := named(files, r.Name)
	if !found || s.refuses(t) {
		e := errdefs.New(errdefs.InvalidArguments, "this host accepts no token %q", names.Cut(r.Name))
		e.Hint = "`snakepit token list` shows the tokens"
		return out, e
	}
	if t, out.Secret, err = r.apply(t); err != nil {
		return Outcome{}, err
	}
	if s.IsNode {
		out.Warning = "the token is this node's own, so other nodes with a copy of its file accept only the former secret"
	}
	return out, access.Replace(s.dir.Folder(), t)
}
