package tokens

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// spreadTime is about how long followers take to hear of a commit. A change waits that long before
// it returns, so that a script's next request can go to any node.
const spreadTime = 60 * time.Millisecond

// Create implements [Admin]. If the registry can't be written now, the token works on this node,
// and reaches the others later.
func (s *Set) Create(ctx context.Context, n New) (out Outcome, err error) {
	var t access.Token
	if t, out.Secret, err = access.Mint(n.Token); err != nil {
		return Outcome{}, err
	}
	defer s.readTables() // The state notes the name.
	s.readTables()
	files := s.removeRevokedFiles()
	known := s.state.Load()
	_, isShared := known.Shared[t.Name]
	_, isSuspended := known.Suspended[t.Name]
	if _, hasFile := named(files, t.Name); hasFile || isSuspended {
		return Outcome{}, nameTaken(t.Name)
	}
	if !n.Inherits && !isShared {
		if err := s.refuseUsed(ctx, t.Name); err != nil {
			return Outcome{}, err
		}
	}
	if s.cfg.IsNode && !isShared {
		out.Warning, err = s.shareAndTie(ctx, entry{ID: idOf(t), Made: known.now(t.Name), Token: t})
		s.spread(ctx)
		if errdefs.ReasonOf(err) != errdefs.Exists { // Otherwise another node has just taken the name.
			out.Shared = out.Warning == ""
			return out, err
		}
	}
	return s.createFile(t, out.Secret)
}

// createFile stores a token without a write to the registry.
func (s *Set) createFile(t access.Token, secret string) (Outcome, error) {
	s.filing.Lock()
	defer s.filing.Unlock()
	defer func() { _, _ = s.cfg.Store.Files() }() // the store logs the error
	known := s.state.Load()
	if _, isShared := known.Shared[t.Name]; isShared || known.IsNode {
		return known.writeNamesake(t, secret)
	}
	return Outcome{Secret: secret}, known.write(t)
}

// shareAndTie writes a new token to the registry and to a file. One of the two is enough: the folder
// may be a read-only mount, and reconcile shares a tied token later.
func (s *Set) shareAndTie(ctx context.Context, e entry) (warning string, err error) {
	e.Tie = rand.Text()
	err = s.tables.share(ctx, e, s.state.Load())
	lasting := []errdefs.Reason{errdefs.Exists, errdefs.PayloadTooLarge, errdefs.QueueFull}
	if slices.Contains(lasting, errdefs.ReasonOf(err)) || ctx.Err() != nil {
		return "", cmp.Or(err, ctx.Err())
	}
	s.filing.Lock()
	defer s.filing.Unlock()
	if s.state.Load().write(e.Token) != nil {
		return "", err
	}
	syncFolder(s.cfg.Dir.Folder()) // A file that a power cut takes would count as removed.
	_, _ = s.cfg.Store.Files()     // The store must know the file before the token depends on it.
	s.update(func(next *state) { next.Tied[e.Token.Name] = e })
	if err != nil {
		warning = "only this node accepts the token for now, and passes it on as soon as it can: " + errdefs.Of(err).Message
	}
	return warning, nil
}

// Revoke implements [Admin]. This node refuses the token even if the registry can't be written now.
func (s *Set) Revoke(ctx context.Context, name string) (Outcome, error) {
	s.readTables()
	files, _ := s.cfg.Store.Files() // a wrong file is removed all the same
	all := s.state.Load().revocationsFor(name, files)
	isKnown := len(all) > 0
	if !isKnown {
		if !s.cfg.IsNode || !names.Valid(name) {
			return Outcome{}, s.removeFile(name)
		}
		all.add(idOfName(name, s.state.Load().now(name)), time.Time{}) // It may be another node's own.
	}
	s.update(func(next *state) { next.revoke(all) })
	isKnown = s.removeFile(name) == nil || isKnown // a shared token needn't have a file
	err := s.tables.revoke(ctx, all)
	switch {
	case !isKnown && err == nil:
		e := errdefs.New(errdefs.InvalidArguments, "no token %q in the cluster, or in %s", name, s.cfg.Dir.Folder())
		e.Hint = "check the name; a node that has its own token of that name revokes it as soon as it hears of this"
		return Outcome{}, e
	case err != nil:
		return Outcome{}, s.onlyRevokedHere("token "+name, err)
	}
	s.spread(ctx)
	return Outcome{Shared: s.cfg.IsNode}, nil
}

// onlyRevokedHere explains the error of a revocation's write to the registry.
func (s *Set) onlyRevokedHere(what string, err error) error {
	cause := errdefs.Of(err)
	e := errdefs.New(cause.Reason, "%s is revoked on this node, but other nodes may still accept it: %s", what, cause.Message)
	e.Hint = "this node tells the others as soon as it can; revoke it on a node that has a majority too"
	if unsaved := s.save(); unsaved != nil {
		e.Hint = "revoke it on a node that has a majority, because " + unsaved.Error()
	}
	return e
}

// removeFile ends a token on this node alone.
func (s *Set) removeFile(name string) error {
	err := access.Revoke(s.cfg.Dir.Folder(), name)
	_, _ = s.cfg.Store.Files() // The store refuses the token from now on.
	return err
}

// Import implements [Admin].
func (s *Set) Import(ctx context.Context, all []string) error {
	s.readTables()
	files := s.removeRevokedFiles()
	for _, name := range all {
		if err := s.checkImport(name, files); err != nil {
			return afterImports(nil, err)
		}
	}
	errs := make([]error, len(all))
	var writes sync.WaitGroup
	for i, name := range all { // The registry commits concurrent writes together.
		writes.Go(func() { errs[i] = s.shareFile(ctx, name, files) })
	}
	writes.Wait()
	var imported []string
	for i, name := range all {
		if errs[i] == nil {
			imported = append(imported, name)
		}
	}
	s.spread(ctx) // The store must have the shared tokens before their files go.
	errs = append(errs, s.dropFiles(imported))
	if err := cmp.Or(errs...); err != nil {
		return afterImports(imported, err)
	}
	return nil
}

// afterImports adds to an error which tokens the cluster has got all the same.
func afterImports(imported []string, err error) error {
	e := *errdefs.Of(err)
	e.Message += "; imported: " + cmp.Or(names.Cut(strings.Join(imported, ", ")), "none")
	return &e
}

// dropFiles removes the files of shared tokens without revoking them.
func (s *Set) dropFiles(all []string) error {
	s.filing.Lock()
	defer s.filing.Unlock()
	s.update(func(next *state) {
		for _, name := range all {
			delete(next.Tied, name)
		}
	})
	if err := s.save(); err != nil {
		return err
	}
	for _, name := range all {
		_ = access.Revoke(s.cfg.Dir.Folder(), name) // a file on a read-only mount stays, as a mere copy
	}
	return nil
}

func (s *Set) shareFile(ctx context.Context, name string, files []access.Token) error {
	known := s.state.Load()
	t, hasFile := named(files, name)
	if _, isShared := known.Shared[name]; isShared || !hasFile {
		return s.checkImport(name, files)
	}
	return s.tables.share(ctx, known.entryFor(t), known)
}

func (s *Set) checkImport(name string, files []access.Token) error {
	t, hasFile := named(files, name)
	shared, isShared := s.state.Load().Shared[name]
	switch {
	case !hasFile && !isShared:
		return errdefs.New(errdefs.InvalidArguments, "no valid token %q in %s", names.Cut(name), s.cfg.Dir.Folder())
	case hasFile && isShared && !sameRights(t, shared.Token):
		e := errdefs.New(errdefs.Exists, "the cluster has a token %s with another secret or other rights than this node's file", name)
		e.Hint = "remove the file, or rename it if it has a secret of its own"
		return e
	}
	return nil
}

// spread lets a write take effect on this node, and gives the other nodes their time.
func (s *Set) spread(ctx context.Context) {
	s.readTables()
	if s.cfg.IsNode {
		sleep.For(ctx, spreadTime)
	}
}
