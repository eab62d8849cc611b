package rpc

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// JoinToken is a token with which nodes may join, without its secret.
type JoinToken struct {
	ID    string // names it
	Label string // for people
	Uses  int    // how many nodes may join with it
	Spent []string
	Left  time.Duration // how much longer it may be used
}

// TokenRegistry lists and revokes join tokens. The [ClusterAdmin] of a node has these
// methods too.
type TokenRegistry interface {
	// JoinTokens lists the tokens that this node knows, the oldest first.
	JoinTokens() []JoinToken
	// RevokeToken forgets a token, and returns it. id is its id, or a prefix that fits no
	// other token. It blocks until that's durable.
	RevokeToken(ctx context.Context, id string) (JoinToken, error)
}

// ListTokens implements snakepitv1.ClusterServer.
func (m *clusterServer) ListTokens(context.Context, *snakepitv1.ClusterListTokensRequest) (*snakepitv1.ClusterListTokensResponse, error) {
	registry, err := m.tokens()
	if err != nil {
		return nil, err
	}
	out := &snakepitv1.ClusterListTokensResponse{}
	for _, t := range registry.JoinTokens() {
		out.Tokens = append(out.Tokens, tokenToWire(t))
	}
	return out, nil
}

// RevokeToken implements snakepitv1.ClusterServer.
func (m *clusterServer) RevokeToken(ctx context.Context, r *snakepitv1.ClusterRevokeTokenRequest) (*snakepitv1.ClusterRevokeTokenResponse, error) {
	registry, err := m.tokens()
	if err != nil {
		return nil, err
	}
	if r.GetId() == "" {
		return nil, errdefs.New(errdefs.InvalidArguments, "no token is named")
	}
	t, err := registry.RevokeToken(ctx, r.GetId())
	if err != nil {
		return nil, err
	}
	return &snakepitv1.ClusterRevokeTokenResponse{Token: tokenToWire(t)}, nil
}

func (m *clusterServer) tokens() (TokenRegistry, error) {
	if registry, ok := m.cluster.Admin.(TokenRegistry); ok {
		return registry, nil
	}
	return nil, errNoNode()
}

func tokenToWire(t JoinToken) *snakepitv1.ClusterToken {
	return &snakepitv1.ClusterToken{
		Id: t.ID, Label: t.Label, Uses: uint32(max(t.Uses, 0)), Spent: t.Spent, LeftSeconds: uint64(max(t.Left, 0) / time.Second), //nolint:gosec // at most 64
	}
}
