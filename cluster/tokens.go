package cluster

import (
	"context"
	"crypto/sha256"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Token lets nodes join, by a secret of which the registry has the SHA-256 alone.
type Token struct {
	Hash  [sha256.Size]byte
	Label string        // for people; at most 256 bytes of UTF-8
	Uses  int           // how many nodes may join with it: 1 to 64
	Spent []string      // ids of the nodes that have joined with it
	Left  time.Duration // how much longer it may be used, as this node knows it; AddToken ignores it
}

// AddToken records a token that all nodes take from now on, for a day. A token that is there already
// is left as it is. Errors: invalid_arguments; queue_full when 64 tokens can be used already; conflict
// for a host that is no node of several; those of a write.
func (n *Node) AddToken(ctx context.Context, t Token) error {
	if t.Uses < 1 || t.Uses > fsm.MaxUses || len(t.Label) > names.MaxID || !utf8.ValidString(t.Label) {
		return errdefs.New(errdefs.InvalidArguments, "a token has 1 to %d uses, and a label of at most %d bytes of UTF-8", fsm.MaxUses, names.MaxID)
	}
	if err := n.checkCluster(ctx); err != nil {
		return err
	}
	_, err := n.propose(ctx, fsm.AddToken(t.Hash, uint32(t.Uses), t.Label))
	return err
}

// DropToken forgets a token. It's no error if the token isn't there.
func (n *Node) DropToken(ctx context.Context, hash [sha256.Size]byte) error {
	if err := n.checkCluster(ctx); err != nil {
		return err
	}
	_, err := n.propose(ctx, fsm.DropToken(hash, 0, 0))
	return err
}

// SpendToken uses a token for a node that is about to join. It counts once for a
// node, however often it's asked for. Errors: permission_denied for a token that
// isn't known, or has no use left; invalid_arguments; those of a write.
func (n *Node) SpendToken(ctx context.Context, hash [sha256.Size]byte, node string) error {
	if err := names.CheckID("node", node); err != nil {
		return err
	}
	if err := n.checkCluster(ctx); err != nil {
		return err
	}
	spend := fsm.SpendToken(hash, node)
	if err := n.checkRules(spend); err != nil {
		return err
	}
	if !n.machine.TokenAdmits(hash, node) { // it may have been made elsewhere just now
		if err := n.Consistent(ctx); err != nil {
			return err
		}
	}
	if !n.machine.TokenAdmits(hash, node) { // a wrong token writes nothing into the log
		return fsm.UnknownToken(node)
	}
	_, err := n.propose(ctx, spend)
	return err
}

// Tokens lists the tokens that are known here, the oldest first.
func (n *Node) Tokens() []Token {
	all := []Token{}
	for _, t := range n.machine.Tokens() {
		all = append(all, Token{Hash: t.Hash, Label: t.Label, Uses: int(t.Uses), Spent: slices.Clone(t.Spent), Left: n.tokenLeft(t.Added)})
	}
	return all
}
