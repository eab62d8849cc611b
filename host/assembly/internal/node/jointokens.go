package node

import (
	"context"
	"encoding/hex"
	"strings"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

var _ rpc.TokenRegistry = admin{}

// tokenIDSize is how many bytes of its hash name a token. The hash is that of 160 random
// bits, so it gives nothing away.
const tokenIDSize = 6

// JoinTokens implements rpc.TokenRegistry.
func (a admin) JoinTokens() []rpc.JoinToken {
	var all []rpc.JoinToken
	for _, t := range a.n.registry().Tokens() {
		all = append(all, joinToken(t))
	}
	return all
}

func joinToken(t cluster.Token) rpc.JoinToken {
	return rpc.JoinToken{ID: hex.EncodeToString(t.Hash[:tokenIDSize]), Label: t.Label, Uses: t.Uses, Spent: t.Spent, Left: t.Left}
}

// RevokeToken implements rpc.TokenRegistry.
func (a admin) RevokeToken(ctx context.Context, id string) (rpc.JoinToken, error) {
	if err := a.n.registry().Consistent(ctx); err != nil { // it may have been made elsewhere just now
		return rpc.JoinToken{}, err
	}
	var found []cluster.Token
	for _, t := range a.n.registry().Tokens() {
		if strings.HasPrefix(joinToken(t).ID, strings.ToLower(id)) {
			found = append(found, t)
		}
	}
	if len(found) != 1 {
		e := errdefs.New(errdefs.InvalidArguments, "%d tokens have an id that begins with %q", len(found), names.Cut(id))
		e.Hint = "`snakepit cluster token list` shows them; each is gone after a day"
		return rpc.JoinToken{}, e
	}
	return joinToken(found[0]), a.n.registry().DropToken(ctx, found[0].Hash)
}
