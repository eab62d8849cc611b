package tokens

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// Config describes the host of a [Set]. All fields must be set.
type Config struct {
	Dir      DataDir
	Store    *access.Store // of Dir's folder; the caller runs it
	Records  replicated.RecordStore
	CaughtUp <-chan struct{} // closed once Records is at least as new as at the host's last end
	IsNode   bool            // false: the host is by itself, and its new tokens are only files
	Logger   hclog.Logger
	// AreAllCurrent reports whether all nodes know rotated tokens and revoked certificates.
	AreAllCurrent func() bool
	// HasData reports whether the id of any session or job begins with a name and a slash.
	HasData func(ctx context.Context, name string) (bool, error)
	// Issued lists the certificates that the authority in this node's folder has made.
	Issued func() []access.Certificate
	// OnFileRemoved is called when the removal of a token's file has revoked the token.
	OnFileRemoved func(ctx context.Context, name string)
}

// Set has the tokens of a running host. It's that host's [Admin].
type Set struct {
	cfg     Config
	tables  tables
	state   atomic.Pointer[state]
	changed chan struct{} // capacity 1: the state or the files have changed
	trouble atomic.Pointer[[]string]

	present  atomic.Pointer[map[string]bool] // the names of the store's tokens, which the state gets a moment later
	unlisted sync.Map                        // serial number to access.Certificate, for those that the registry lacks
	filing   sync.Mutex                      // held while token files are judged and then written or removed

	updating sync.Mutex // held while the state is replaced and saved; guards saved
	saved    *state     // what the disk has; nil: it isn't known
}

// Open reads what the host last knew. From its return on, cfg.Store accepts the shared tokens, and
// refuses the revoked ones.
func Open(cfg Config) *Set {
	s := &Set{cfg: cfg, tables: tables{cfg.Records}, changed: make(chan struct{}, 1)}
	known, err := cfg.Dir.load()
	if err != nil {
		cfg.Logger.Error("the cluster's tokens are refused until this node has reached a majority", "error", err)
	} else if len(cfg.Dir.posted()) == 0 {
		s.saved = known
	}
	s.trouble.Store(new([]string))
	s.install(known)
	s.readTables()
	return s
}

// Run keeps the node and the registry in step until ctx ends.
func (s *Set) Run(ctx context.Context) {
	var parts sync.WaitGroup
	defer parts.Wait()
	parts.Go(func() { s.reconcileChanges(ctx) })
	caughtUp := s.cfg.CaughtUp
	for ctx.Err() == nil {
		shared, revoked := s.tables.Changed(sharedTable), s.tables.Changed(revokedTable)
		used := s.tables.Changed(namesTable)
		s.readTables()
		select {
		case <-shared:
		case <-revoked:
		case <-used:
		case <-caughtUp:
			caughtUp = nil
			s.wake()
		case <-ctx.Done():
		}
	}
}

// Warnings lists what an operator should see to, one sentence each. It doesn't block.
func (s *Set) Warnings() []string {
	return append(s.state.Load().suspensionWarnings(), *s.trouble.Load()...)
}

// List implements [Admin].
func (s *Set) List(context.Context) ([]Listed, error) {
	s.readTables()
	files, err := s.cfg.Store.Files()
	return s.state.Load().list(files), err
}

// readTables takes the registry's tokens and revocations into the state.
func (s *Set) readTables() {
	s.update(func(next *state) {
		next.IsNode = s.cfg.IsNode
		ended := s.tables.revocations() // A rotated token is revoked only after its successor is written, so this comes first.
		if s.isCaughtUp() {
			next.Suspended = s.tables.entries(replicated.SuspendedTokens)
			next.Shared = s.tables.entries(sharedTable)
			next.dropSettled()
		}
		for _, e := range next.Shared {
			if former := e.Token.Former; former.Hash != "" {
				ended.add(idOf(access.Token{Hash: former.Hash}), e.Token.Expires)
			}
		}
		for _, r := range s.tables.List(namesTable) {
			next.Names[r.Key] = true
		}
		next.revoke(ended)
		maps.DeleteFunc(next.Doubted, func(token id, _ string) bool { return next.isRevoked(token) })
		maps.DeleteFunc(next.Revoked, func(token id, expires time.Time) bool {
			_, isReplaced := next.successor(token)
			return isReplaced || isObsolete(expires)
		})
	})
}

func (s *Set) isCaughtUp() bool {
	select {
	case <-s.cfg.CaughtUp:
		return true
	default:
		return false
	}
}

// update changes the state, and saves it. The change holds for requests even if the disk is full.
func (s *Set) update(change func(next *state)) {
	s.updating.Lock()
	before := s.state.Load()
	next := before.clone()
	maps.Copy(next.Names, *s.present.Load())
	change(next)
	if !reflect.DeepEqual(before, next) {
		s.install(next)
	}
	s.updating.Unlock()
	_ = s.save() // reconcile tries again, and reports the error
}

// save writes the state, unless the disk has it.
func (s *Set) save() error {
	s.updating.Lock()
	defer s.updating.Unlock()
	now := s.state.Load()
	if now == s.saved {
		return nil
	}
	if err := s.cfg.Dir.save(now); err != nil {
		return fmt.Errorf("a restart may lose this node's latest changes of tokens: %w", err)
	}
	s.saved = now
	return nil
}

func (s *Set) install(next *state) {
	s.state.Store(next)
	s.cfg.Store.Accept(func(files []access.Token) (all []access.Token) {
		defer s.wake()
		present := map[string]bool{}
		for _, t := range next.list(files) {
			all, present[t.Name] = append(all, t.Token), true
		}
		s.present.Store(&present)
		return all
	})
}

func (s *Set) wake() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}
