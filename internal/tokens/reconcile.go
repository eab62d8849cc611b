package tokens

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	retryInterval = time.Second
	// settleTime is how long a tied file must be missing, since an editor may remove a file to save
	// it. It's also the least time between two rounds of reconcile.
	settleTime = 200 * time.Millisecond
)

// reconcileChanges calls reconcile after each change, and again while work is left.
func (s *Set) reconcileChanges(ctx context.Context) {
	done := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.changed:
		case <-time.After(retryInterval):
			if done && len(s.cfg.Dir.posted()) == 0 {
				continue
			}
		}
		done = s.reconcile(ctx)
		sleep.For(ctx, settleTime)
	}
}

// reconcile brings what has happened on this node into the registry, and reports whether that's done.
func (s *Set) reconcile(ctx context.Context) (done bool) {
	s.revokeRemoved(ctx)
	saveErr := s.takeInbox()
	files := s.removeRevokedFiles()
	trouble := append(s.ignoredFiles(files), s.brokenFiles(files)...)
	if saveErr != nil {
		trouble = append(trouble, saveErr.Error())
	}
	if !s.isCaughtUp() {
		s.trouble.Store(&trouble)
		return false
	}
	err := s.publish(ctx, files)
	if err != nil {
		trouble = append(trouble, "tokens were made or revoked on this node, and the other nodes don't know yet: "+errdefs.Of(err).Message)
	}
	s.trouble.Store(&trouble)
	known := s.state.Load()
	return errors.Join(saveErr, err, s.tables.sweep(ctx, known), s.tables.sweepSuspended(ctx, known), s.publishCertificates(ctx)) == nil
}

// takeInbox stores the revocations that commands have left in the data directory.
func (s *Set) takeInbox() error {
	posted := s.cfg.Dir.posted()
	if len(posted) > 0 {
		s.update(func(next *state) { next.revoke(posted) })
	}
	if err := s.save(); err != nil {
		return err
	}
	for token := range posted {
		_ = os.Remove(filepath.Join(s.cfg.Dir.inbox(), string(token))) // taking it again does no harm
	}
	return nil
}

// revokeRemoved revokes the tied tokens whose files are gone.
func (s *Set) revokeRemoved(ctx context.Context) {
	first := s.removed()
	if len(first) == 0 {
		return
	}
	sleep.For(ctx, settleTime)
	if _, err := os.Stat(s.cfg.Dir.statePath()); errors.Is(err, fs.ErrNotExist) {
		// Someone has wiped this node's whole data directory, and doesn't mean the cluster's tokens.
		s.update(func(next *state) { clear(next.Tied) })
	}
	all := revocations{}
	for name, e := range s.removed() {
		if first[name].ID == e.ID && ctx.Err() == nil {
			token := e.ID
			if e.Token.Certificate {
				token = idOfName(name, s.state.Load().now(name))
			}
			all[token] = time.Time{} // The file may have been given another expiry than e has.
			s.cfg.OnFileRemoved(ctx, name)
		}
	}
	s.update(func(next *state) { next.revoke(all) })
}

// removed returns the tied tokens whose files are missing, or have another secret now. A file that is
// wrong or unreadable isn't removed.
func (s *Set) removed() map[string]entry {
	s.filing.Lock()
	defer s.filing.Unlock()
	files, _ := s.cfg.Store.Files() // the store logs the error
	present := map[string]id{}
	for _, t := range files {
		present[t.Name] = idOf(t)
	}
	gone := map[string]entry{}
	for name, e := range s.state.Load().Tied {
		if present[name] == e.ID {
			continue
		}
		_, err := os.Stat(s.cfg.Dir.file(name))
		if present[name] != "" || errors.Is(err, fs.ErrNotExist) {
			gone[name] = e
		}
	}
	return gone
}

// removeRevokedFiles removes this node's files of revoked tokens, and dates and returns the others.
// A certificate's file is dated only if it can't be removed, since a new one would look the same.
func (s *Set) removeRevokedFiles() (valid []access.Token) {
	s.filing.Lock()
	defer s.filing.Unlock()
	files, err := s.cfg.Store.Files() // the store logs the error
	known, secrets, dated := s.state.Load(), revocations{}, map[id]moment{}
	for _, t := range files {
		e := known.entryFor(t)
		if !known.hasEnded(e) {
			valid = append(valid, t)
			if known.IsNode && !t.Certificate {
				dated[e.ID] = e.Made
			}
			continue
		}
		if !known.isRevoked(e.ID) {
			secrets.addSecret(t)
		}
		if gone := os.Remove(s.cfg.Dir.file(t.Name)); gone == nil {
			s.cfg.Logger.Info("the file of a token that the cluster has revoked is removed", "name", t.Name)
		} else if !errors.Is(gone, fs.ErrNotExist) {
			dated[e.ID] = e.Made // A file that stays is refused all the same.
		}
	}
	if len(valid) < len(files) {
		_, _ = s.cfg.Store.Files() // The store must forget the files before their dates go.
	}
	s.update(func(next *state) {
		if err == nil { // A file that can't be read now keeps its date.
			clear(next.Dated)
		}
		maps.Copy(next.Dated, dated)
		next.revoke(secrets)
	})
	return valid
}

// ignoredFiles warns of the first copy of a shared token that has other rights than that token.
func (s *Set) ignoredFiles(files []access.Token) []string {
	known := s.state.Load()
	for _, t := range files {
		if e := known.Shared[t.Name]; e.ID == idOf(t) && !known.isTied(t) && !sameRights(e.Token, t) {
			return []string{fmt.Sprintf("tokens/%s.json is ignored, because the cluster has that token with other rights: remove the file", t.Name)}
		}
	}
	return nil
}

// brokenFiles warns of a tied token whose file is there, and gives no token.
func (s *Set) brokenFiles(files []access.Token) []string {
	lacking := maps.Clone(s.state.Load().Tied)
	for _, t := range files {
		delete(lacking, t.Name)
	}
	for name := range lacking {
		if _, err := os.Stat(s.cfg.Dir.file(name)); err == nil {
			return []string{fmt.Sprintf("tokens/%s.json can't be used: this node refuses the token, and the others accept it with its former rights; "+
				"`snakepit token list` says why", name)}
		}
	}
	return nil
}

// publish writes the revocations, the tied tokens and the names that the registry lacks.
func (s *Set) publish(ctx context.Context, files []access.Token) error {
	s.readTables()
	known := s.state.Load()
	if err := s.tables.revoke(ctx, known.Revoked); err != nil {
		return err
	}
	for _, t := range files {
		if !known.isTied(t) || known.isDoubted(t) {
			continue
		}
		if err := s.publishFile(ctx, t, known); err != nil {
			return err
		}
	}
	return s.publishNames(ctx)
}

// publishFile makes the registry follow a tied file, unless the registry has a later edit of that file.
func (s *Set) publishFile(ctx context.Context, t access.Token, known *state) error {
	shared, tied := known.Shared[t.Name], known.Tied[t.Name]
	isOutdated := shared.Tie == tied.Tie && shared.Edits > tied.Edits
	switch isSame := sameToken(shared.Token, t); {
	case isSame && isOutdated:
		s.noteEdits(shared)
		return nil
	case isSame:
		return nil
	case isOutdated:
		s.untie(t.Name, "a token's file is older than the cluster's token, and is ignored")
		return nil
	}
	edited := known.entryFor(t)
	edited.Edits = max(tied.Edits, shared.Edits+1)
	s.noteEdits(edited)
	err := s.tables.share(ctx, edited, known)
	if errdefs.ReasonOf(err) == errdefs.Exists {
		s.untie(t.Name, "a token of this node isn't shared, because the cluster has another token of its name")
		return nil
	}
	return err
}

func (s *Set) noteEdits(e entry) {
	s.update(func(next *state) {
		if tied, found := next.Tied[e.Token.Name]; found && tied.Tie == e.Tie {
			tied.Edits = e.Edits
			next.Tied[e.Token.Name] = tied
		}
	})
}

func (s *Set) untie(name, why string) {
	s.cfg.Logger.Error(why, "name", name)
	s.update(func(next *state) { delete(next.Tied, name) })
}
