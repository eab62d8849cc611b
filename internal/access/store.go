package access

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// lookInterval is the time within which a token whose file was removed is refused.
	lookInterval = 250 * time.Millisecond
	// looksPerReading says how often the folder is read although it seems unchanged. A file that is
	// edited in place doesn't change its folder.
	looksPerReading = 4
	// missInterval is the least time between two readings of the folder that unknown tokens cause.
	missInterval = 50 * time.Millisecond
)

// Store finds the principals of a folder's tokens.
type Store struct {
	dir    string
	warn   func(error)
	known  atomic.Pointer[map[string]*Principal] // by keyOf
	last   atomic.Pointer[reading]
	missed chan struct{} // holds a value when a request has had an unknown token

	changing sync.Mutex // held while known and last are replaced; guards accept
	accept   func(files []Token) []Token

	mu   sync.Mutex    // guards next
	next chan struct{} // closed after a reading that hasn't begun yet
}

// NewStore makes a store that is empty until Run has read the folder. If files there are wrong, warn
// gets their error, and isn't called again while that error stays the same.
func NewStore(dir string, warn func(error)) *Store {
	s := &Store{dir: dir, warn: warn, missed: make(chan struct{}, 1), next: make(chan struct{}), accept: slices.Clone[[]Token]}
	s.known.Store(&map[string]*Principal{})
	s.last.Store(&reading{})
	return s
}

// Run reads the folder again and again, until ctx ends.
func (s *Store) Run(ctx context.Context) {
	var warned error
	for ctx.Err() == nil {
		err := s.read().err
		if err != nil && fmt.Sprint(warned) != err.Error() {
			s.warn(err)
		}
		warned = err
		s.awaitChange(ctx)
	}
}

// Files reads the folder now, and returns what [List] would. The store follows that reading.
func (s *Store) Files() ([]Token, error) {
	r := s.read()
	readable, _ := r.tokens()
	return readable, r.err
}

// Accept sets the function that says which tokens count, given those of the folder. The store calls
// it now, and whenever the files change. The function mustn't use the store.
func (s *Store) Accept(accept func(files []Token) []Token) {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.accept = accept
	s.follow(s.last.Load())
}

// awaitChange returns when the folder is due to be read, after a second at most.
func (s *Store) awaitChange(ctx context.Context) {
	looks := time.NewTicker(lookInterval)
	defer looks.Stop()
	<-time.After(missInterval)
	for range looksPerReading {
		select {
		case <-s.missed:
			return
		case <-ctx.Done():
			return
		case <-looks.C:
		}
		if s.mayHaveChanged() {
			return
		}
	}
}

// mayHaveChanged reports whether a file may have come or gone since the last reading. It takes one
// system call, however many tokens there are.
func (s *Store) mayHaveChanged() bool { return !s.last.Load().folder.matches(stampOf(s.dir)) }

// read reads the folder once.
func (s *Store) read() *reading {
	s.mu.Lock()
	done := s.next
	s.next = make(chan struct{})
	s.mu.Unlock()
	defer close(done)
	s.changing.Lock()
	defer s.changing.Unlock()
	before := s.last.Load()
	now := before.again(s.dir)
	if !before.equal(now) {
		s.follow(now)
	}
	s.last.Store(now)
	return now
}

// follow replaces the principals. An unchanged token keeps its principal, and so its logins, its MCP
// sessions and what it has used of its limits. The principal of a changed or removed token is revoked.
func (s *Store) follow(r *reading) {
	readable, unreadable := r.tokens()
	accepted := s.accept(readable)
	certain := map[string]bool{}
	for _, t := range accepted {
		certain[keyOf(t)] = true
	}
	if len(unreadable) > 0 {
		accepted = s.accept(slices.Concat(unreadable, readable))
	}
	before := *s.known.Load()
	now := map[string]*Principal{}
	for _, t := range accepted {
		key, p := keyOf(t), NewPrincipal(t)
		if old := before[key]; old != nil && reflect.DeepEqual(old.Token, p.Token) {
			p = old
		}
		p.suspended.Store(!certain[key])
		now[key] = p
	}
	for _, t := range accepted {
		if key := t.Former.Hash; key != "" && now[key] == nil {
			now[key] = formerPrincipal(t, before[key])
			now[key].suspended.Store(!certain[keyOf(t)])
		}
	}
	s.known.Store(&now)
	for key, p := range before {
		p.revoked.Store(now[key] != p)
	}
}

// formerPrincipal returns the principal of a rotated token's former secret. That stays old, with its logins and its MCP sessions,
// unless the token's rights have changed.
func formerPrincipal(t Token, old *Principal) *Principal {
	former := t.Former
	t.Hash, t.Former = former.Hash, FormerSecret{}
	p := NewPrincipal(t)
	if old != nil {
		rights := p.Token
		rights.Expires, rights.Former = old.Expires, old.Former
		if reflect.DeepEqual(old.Token, rights) {
			p = old
		}
	}
	p.retiresAt.Store(former.Until.UnixNano())
	return p
}

// keyOf returns what a request shows of a token: the hash of its secret, or its certificate's name.
func keyOf(t Token) string {
	if t.Certificate {
		return "certificate " + t.Name
	}
	return t.Hash
}

// BySecret finds a token by its hash, so the time that it takes tells nothing of any secret.
func (s *Store) BySecret(ctx context.Context, secret string) (*Principal, error) {
	return s.ByHash(ctx, hashOf(secret))
}

// ByHash finds the token with a Hash.
func (s *Store) ByHash(ctx context.Context, hash string) (*Principal, error) {
	return s.find(ctx, hash, "this host doesn't know the token")
}

// ByCertificate finds the token for the common name of a verified certificate.
func (s *Store) ByCertificate(ctx context.Context, name string) (*Principal, error) {
	return s.find(ctx, keyOf(Token{Name: name, Certificate: true}), "no token with --certificate has the certificate's common name")
}

// ByName finds the token with a name, and fails as [Store.BySecret] does. It doesn't block. A suspended token fails with
// host_unreachable, since it may be valid again soon.
func (s *Store) ByName(name string) (found *Principal, err error) {
	err = Unauthenticated("this host doesn't know the token")
	for _, p := range *s.known.Load() {
		if p.Name == name && err != nil {
			found, err = p, cmp.Or(p.Valid(), p.refuseSuspended())
		}
	}
	if found != nil && found.Suspended {
		err = errdefs.New(errdefs.HostUnreachable, "token %s is suspended until `snakepit token confirm %s`", name, name)
	}
	return found, err
}

// find waits for the next reading before it refuses, if the folder has changed. So a token works as
// soon as it's created.
func (s *Store) find(ctx context.Context, key, unknown string) (*Principal, error) {
	if (*s.known.Load())[key] == nil && s.mayHaveChanged() {
		s.awaitReading(ctx)
	}
	p := (*s.known.Load())[key]
	if p == nil {
		return nil, Unauthenticated(unknown)
	}
	return p, cmp.Or(p.Valid(), p.refuseSuspended())
}

func (s *Store) awaitReading(ctx context.Context) {
	s.mu.Lock()
	next := s.next
	s.mu.Unlock()
	select {
	case s.missed <- struct{}{}:
	default:
	}
	select {
	case <-next:
	case <-ctx.Done():
	}
}
