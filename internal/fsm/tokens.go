package fsm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// maxTokens is how many tokens are kept, including tokens that are used up.
	maxTokens = 64
	// MaxUses is how many nodes may join with one token.
	MaxUses = MaxNodes
)

// Token lets nodes join. It never changes.
type Token struct {
	Hash  Sum // of its secret
	Uses  uint32
	Label string
	Spent []string // ids of the nodes that joined with it
	Added uint64   // an epoch
}

func (t *Token) usedUp() bool { return len(t.Spent) >= int(t.Uses) }

func (s *state) addToken(c *snakepitv1.AddToken, at position) Outcome {
	hash, ok := sumFromWire(c.GetHash())
	switch {
	case !ok || c.GetUses() < 1 || c.GetUses() > MaxUses || len(c.GetLabel()) > names.MaxID:
		return refused(errdefs.New(errdefs.InvalidArguments, "a token needs a SHA-256, 1 to %d uses, and a label of at most %d bytes", MaxUses, names.MaxID))
	case s.tokens[hash] != nil:
		return Outcome{}
	case len(s.tokens) >= maxTokens && !s.dropUsedUp():
		e := errdefs.New(errdefs.QueueFull, "%d tokens can be used already", maxTokens)
		e.Hint = "drop some; each is dropped after a day by itself"
		return refused(e)
	}
	s.tokens[hash] = &Token{Hash: hash, Uses: c.GetUses(), Label: c.GetLabel(), Added: at.epoch}
	return Outcome{}
}

// dropUsedUp makes room: it drops the oldest token that is used up.
func (s *state) dropUsedUp() bool {
	for _, t := range s.tokensByAge() {
		if t.usedUp() {
			delete(s.tokens, t.Hash)
			return true
		}
	}
	return false
}

func (s *state) tokensByAge() []*Token {
	return slices.SortedFunc(maps.Values(s.tokens), func(a, b *Token) int {
		return cmp.Or(cmp.Compare(a.Added, b.Added), slices.Compare(a.Hash[:], b.Hash[:]))
	})
}

func (s *state) dropToken(c *snakepitv1.DropToken, at position) Outcome {
	if c.GetTerm() != 0 {
		if err := at.checkTerm(c.GetTerm()); err != nil {
			return refused(err)
		}
	}
	hash, _ := sumFromWire(c.GetHash())
	t := s.tokens[hash]
	matches := t != nil && (c.GetAdded() == 0 || c.GetAdded() == t.Added)
	if matches {
		delete(s.tokens, hash)
	}
	return Outcome{}
}

func (s *state) spendToken(c *snakepitv1.SpendToken) Outcome {
	hash, _ := sumFromWire(c.GetHash())
	t := s.tokens[hash]
	switch {
	case t != nil && slices.Contains(t.Spent, c.GetNode()):
		return Outcome{}
	case t == nil || t.usedUp():
		return refused(UnknownToken(c.GetNode()))
	case names.CheckID("node", c.GetNode()) != nil:
		return refused(errdefs.New(errdefs.InvalidArguments, "a token is spent for a node's id"))
	}
	next := *t
	next.Spent = append(slices.Clone(t.Spent), c.GetNode())
	s.tokens[hash] = &next
	return Outcome{}
}

// UnknownToken refuses a node whose token isn't known or has no use left.
func UnknownToken(node string) *errdefs.Error {
	e := errdefs.New(errdefs.PermissionDenied, "node %q has a token that isn't known, or was used", names.Cut(node))
	e.Hint = "make a new one on a member; each lasts a day"
	return e
}

// Tokens lists all tokens, the oldest first.
func (m *Machine) Tokens() []*Token {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.tokensByAge()
}

// TokenAdmits reports whether a node may join with a token.
func (m *Machine) TokenAdmits(hash Sum, node string) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	t := m.state.tokens[hash]
	return t != nil && (!t.usedUp() || slices.Contains(t.Spent, node))
}
