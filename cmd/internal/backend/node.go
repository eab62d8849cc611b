package backend

import (
	"context"
	"io"

	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/members"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// ClusterReader is what a running host says about its cluster.
type ClusterReader interface {
	// Cluster tells how the cluster is.
	Cluster(ctx context.Context) (members.Cluster, error)
	// NewToken makes a token with which so many nodes may join; label is for people.
	NewToken(ctx context.Context, uses uint32, label string) (string, error)
	// BackupWith writes a backup, and says what that has of the sessions' memory.
	BackupWith(ctx context.Context, w io.Writer, r *snakepitv1.ClusterBackupRequest) (*snakepitv1.ClusterBackupMemory, error)
}

// RestoreOptions say which sessions are taken from a backup.
type RestoreOptions = client.RestoreOptions

// SessionRestorer takes sessions from a backup while it runs. A running [Node] is one.
type SessionRestorer interface {
	// RestoreSessions returns how far it has come, with an error too.
	RestoreSessions(ctx context.Context, backup io.Reader, o RestoreOptions) (*snakepitv1.ClusterRestoreResponse, error)
}

// JoinToken is a token with which nodes may join, without its secret.
type JoinToken struct {
	ID     string   `json:"id" doc:"names the token; not secret"`
	Label  string   `json:"label" doc:"what it's for, from --label"`
	Uses   uint32   `json:"uses" doc:"how many nodes may join with it"`
	Joined []string `json:"joined" doc:"ids of the nodes that have joined with it"`
	Left   uint64   `json:"left" doc:"seconds until the token expires"`
}

// TokenRegistry lists and revokes the tokens with which nodes may join. A running [Node]
// has it.
type TokenRegistry interface {
	// JoinTokens lists them, the oldest first.
	JoinTokens(ctx context.Context) ([]JoinToken, error)
	// RevokeToken forgets the token with an id. A prefix that only one id has is enough.
	RevokeToken(ctx context.Context, id string) (JoinToken, error)
}

// clusterMembership changes which nodes are members, and which one leads.
type clusterMembership interface {
	// Leave lets this node drain and leave. It calls step with the progress. If no other node
	// has room for a session, the node stays, unless force is set.
	Leave(ctx context.Context, force bool, step func(step string, sessions uint64)) error
	// Remove ends another node's membership.
	Remove(ctx context.Context, id string) error
	// Forget removes the record of a node that is no member any more.
	Forget(ctx context.Context, id string) error
	// Transfer makes another node lead; empty: any that can.
	Transfer(ctx context.Context, id string) error
}

// Node is a host that the cluster commands can talk to: a running one, reached over its
// socket or the network.
type Node interface {
	ClusterReader
	clusterMembership
	sessionMover
}

// sessionMover moves sessions between the nodes of a cluster.
type sessionMover interface {
	// MoveSession moves a session to the node with that id. It returns the id of the node
	// that had it.
	MoveSession(ctx context.Context, session, node string) (from string, err error)
	// Rebalance evens sessions out; step is told what is to be done, then what came of it.
	Rebalance(ctx context.Context, r *snakepitv1.ClusterRebalanceRequest, step func(*snakepitv1.ClusterRebalanceResponse)) error
}
