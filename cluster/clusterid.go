package cluster

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// clusterIDKey is the key of the metadata in which a node sends its cluster's id with each
// question.
const clusterIDKey = "snakepit-cluster"

// sendClusterID adds the cluster's id to a question.
func (p *peers) sendClusterID(ctx context.Context, method string, request, response any, conn *grpc.ClientConn, next grpc.UnaryInvoker, o ...grpc.CallOption) error {
	if own := p.cluster(); own != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, clusterIDKey, own)
	}
	return next(ctx, method, request, response, conn, o...)
}

// checkClusterID refuses questions from nodes of another cluster, such as the cluster that this
// cluster was recovered from, whose nodes still know this node's address. Join and Introduce pass,
// since they name the cluster in their request.
func (m *membership) checkClusterID(ctx context.Context, request any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	if info.FullMethod == snakepitv1.Node_Join_FullMethodName || info.FullMethod == snakepitv1.Node_Introduce_FullMethodName {
		return next(ctx, request)
	}
	own := m.cluster()
	for _, theirs := range metadata.ValueFromIncomingContext(ctx, clusterIDKey) {
		if own != "" && theirs != own {
			return nil, errdefs.New(errdefs.WrongCluster, "the caller is of cluster %s, and this is %s", names.Cut(theirs), own)
		}
	}
	return next(ctx, request)
}
