package tokens

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// id is what a revocation names: a secret (idOf), or a name up to a moment (idOfName).
type id string

// idOf returns the id that all copies of a token's file have, whatever their rights.
func idOf(t access.Token) id {
	key := t.Hash
	if t.Certificate {
		key = "certificate " + t.Name
	}
	sum := sha256.Sum256([]byte(key))
	return id(hex.EncodeToString(sum[:16]))
}

// entry is a shared token.
type entry struct {
	ID    id           `json:"id"` // idOf(Token)
	Made  moment       `json:"made"`
	Token access.Token `json:"token"`
	// Tie is random for each token that is tied to a file. Two nodes can both have a file for one
	// certificate, with one ID, and the registry must follow only one of them.
	Tie string `json:"tie,omitempty"`
	// Edits counts the changes of a tied token's file, so that a restored data directory undoes none.
	Edits uint64 `json:"edits,omitempty"`
}

// succeeds reports whether a rotation has made e of old.
func (e entry) succeeds(old entry) bool {
	return e.Token.Former.Hash != "" && e.Token.Former.Hash == old.Token.Hash
}

// revocations has, for each revoked token, the time from which no node accepts it anyway; zero: never.
type revocations map[id]time.Time

// add notes a revocation. Copies of a token may expire at different times, and the latest counts.
func (r revocations) add(token id, expires time.Time) {
	old, found := r[token]
	if !found || expires.IsZero() || (!old.IsZero() && expires.After(old)) {
		r[token] = expires
	}
}

// addSecret notes the revocation of a token's secret. A certificate has none, and is revoked only by
// its name, because it can get rights again.
func (r revocations) addSecret(t access.Token) {
	if !t.Certificate {
		r.add(idOf(t), endOf(t))
	}
}

// isObsolete reports whether a token has expired on every node's clock, so that its revocation can
// be forgotten.
func isObsolete(expires time.Time) bool {
	return !expires.IsZero() && time.Since(expires) > 24*time.Hour
}

// state is what a node knows beside its token files. Only a clone is ever changed.
type state struct {
	IsNode  bool              `json:"node"`
	Shared  map[string]entry  `json:"shared"` // by name
	Tied    map[string]entry  `json:"tied"`   // the tokens that were created here, by name
	Revoked revocations       `json:"revoked"`
	Ended   map[string]moment `json:"ended"` // for each name in Revoked, its latest moment
	// Dated has the times that files had when they were first seen, so that an edit or a new mount
	// doesn't make their tokens younger.
	Dated map[id]moment `json:"dated"`

	Names     map[string]bool  `json:"names"`               // all that a token has had
	Suspended map[string]entry `json:"suspended,omitempty"` // the tokens of a restored backup, by name
	// Doubted has the names of the tokens whose files were here at a restore. They are suspended too.
	Doubted map[id]string `json:"doubted,omitempty"`

	dir DataDir
}

func (s *state) clone() *state {
	next := &state{
		IsNode: s.IsNode, Shared: map[string]entry{}, Tied: map[string]entry{}, Revoked: revocations{},
		Ended: map[string]moment{}, Dated: map[id]moment{}, Names: map[string]bool{}, Suspended: map[string]entry{},
		Doubted: map[id]string{}, dir: s.dir,
	}
	maps.Copy(next.Names, s.Names)
	maps.Copy(next.Suspended, s.Suspended)
	maps.Copy(next.Doubted, s.Doubted)
	maps.Copy(next.Ended, s.Ended)
	maps.Copy(next.Dated, s.Dated)
	maps.Copy(next.Shared, s.Shared)
	maps.Copy(next.Tied, s.Tied)
	maps.Copy(next.Revoked, s.Revoked)
	return next
}

func (s *state) isRevoked(token id) bool {
	_, found := s.Revoked[token]
	return found
}

func (s *state) isTied(t access.Token) bool { return s.Tied[t.Name].ID == idOf(t) }

// entryFor returns what the registry is to hold for a file's token.
func (s *state) entryFor(t access.Token) entry {
	return entry{ID: idOf(t), Made: s.madeAt(t), Token: t, Tie: s.Tied[t.Name].Tie}
}

// revoke notes revocations, and forgets their tokens.
func (s *state) revoke(more revocations) {
	for token, expires := range more {
		s.Revoked.add(token, expires)
		if name, upTo, ok := token.asName(); ok {
			s.Ended[name] = max(s.Ended[name], upTo)
		}
	}
	for _, entries := range []map[string]entry{s.Tied, s.Shared, s.Suspended} {
		for name, e := range entries {
			if !s.hasEnded(e) {
				continue
			}
			if !s.isRevoked(e.ID) {
				s.Revoked.addSecret(e.Token)
			}
			delete(entries, name)
		}
	}
}

// list returns the tokens that a node with these files accepts, sorted by name. A shared token wins
// over a copy of its file. A tied token counts only with its file.
func (s *state) list(files []access.Token) []Listed {
	all := map[id]Listed{}
	for _, e := range s.Suspended { // A file of this node wins.
		e.Token.Suspended = true
		all[e.ID] = Listed{Token: e.Token, Shared: true}
	}
	for _, t := range files {
		if !s.refuses(t) {
			key := idOf(t)
			t.Suspended = s.isDoubted(t)
			all[key] = Listed{Token: t, Shared: s.Shared[t.Name].ID == key}
		}
	}
	for _, e := range s.Shared {
		if !s.isTied(e.Token) {
			all[idOf(e.Token)] = Listed{Token: e.Token, Shared: true}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b Listed) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Hash, b.Hash))
	})
}

// revocationsFor returns what ends a name on all nodes. A single host's own file needs no
// revocation, so putting that file back makes its token valid again. The result is empty for
// a name that this node has never known.
func (s *state) revocationsFor(name string, files []access.Token) revocations {
	all := revocations{}
	_, isKnown := s.Ended[name] // A script may revoke a name on each node in turn.
	isKnown = isKnown && s.IsNode
	if t, found := named(files, name); found && s.IsNode {
		all.addSecret(t)
		isKnown = true
	}
	for _, entries := range []map[string]entry{s.Tied, s.Shared, s.Suspended} {
		if e, found := entries[name]; found {
			all.addSecret(e.Token)
			isKnown = true
		}
	}
	if isKnown {
		all.add(idOfName(name, s.now(name)), time.Time{})
	}
	return all
}

// endOf returns the time for a token's revocation. It isn't in the past, so that the nodes get to
// remove the files of a token that has long expired.
func endOf(t access.Token) time.Time {
	if !t.Expires.IsZero() && t.Expires.Before(time.Now()) {
		return time.Now().UTC()
	}
	return t.Expires
}

func named(files []access.Token, name string) (access.Token, bool) {
	i := slices.IndexFunc(files, func(t access.Token) bool { return t.Name == name })
	if i < 0 {
		return access.Token{}, false
	}
	return files[i], true
}

// sameToken reports whether two tokens would be stored alike.
func sameToken(a, b access.Token) bool {
	first, errA := json.Marshal(a)
	second, errB := json.Marshal(b)
	return errA == nil && errB == nil && bytes.Equal(first, second)
}

func nameTaken(name string) error {
	return errdefs.New(errdefs.Exists, "there is a token %s already: rotate it, or choose another name", name)
}
