package backend

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/members"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Cluster implements ClusterReader.
func (h remote) Cluster(ctx context.Context) (members.Cluster, error) {
	w, err := h.ClusterStatus(ctx)
	if err != nil {
		return members.Cluster{}, err
	}
	return members.FromWire(w), nil
}

// NewToken implements ClusterReader.
func (h remote) NewToken(ctx context.Context, uses uint32, label string) (string, error) {
	return h.NewClusterToken(ctx, uses, label)
}

// JoinTokens implements TokenRegistry.
func (h remote) JoinTokens(ctx context.Context) ([]JoinToken, error) {
	list, err := h.Client.JoinTokens(ctx)
	if err != nil {
		return nil, err
	}
	all := []JoinToken{}
	for _, t := range list {
		all = append(all, joinTokenFromWire(t))
	}
	return all, nil
}

// RevokeToken implements TokenRegistry.
func (h remote) RevokeToken(ctx context.Context, id string) (JoinToken, error) {
	t, err := h.RevokeJoinToken(ctx, id)
	return joinTokenFromWire(t), err
}

func joinTokenFromWire(t *snakepitv1.ClusterToken) JoinToken {
	return JoinToken{ID: t.GetId(), Label: t.GetLabel(), Uses: t.GetUses(), Joined: append([]string{}, t.GetSpent()...), Left: t.GetLeftSeconds()}
}

// Leave implements Node.
func (h remote) Leave(ctx context.Context, force bool, step func(string, uint64)) error {
	return h.LeaveCluster(ctx, force, func(r *snakepitv1.ClusterLeaveResponse) { step(r.GetStep(), r.GetSessions()) })
}

// Remove implements Node.
func (h remote) Remove(ctx context.Context, id string) error { return h.RemoveNode(ctx, id) }

// Forget implements Node.
func (h remote) Forget(ctx context.Context, id string) error { return h.ForgetNode(ctx, id) }

// Transfer implements Node.
func (h remote) Transfer(ctx context.Context, id string) error {
	return h.TransferLeadership(ctx, id)
}
