package rpc

import (
	"context"
	"path"

	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/snakepit-go/snakepit/host/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// forCallers reports whether every client may use a method. That holds for the methods that call
// tools, use sessions, or show how things are. Any other method, also a future one, is for operators.
//
// Serve is for operators, since the workers of all clients call the tools that a client offers. So is
// Backup, since a backup has the state of every session.
func forCallers(method string) bool {
	switch method {
	case snakepitv1.Host_Call_FullMethodName,
		snakepitv1.Batch_Calls_FullMethodName,
		snakepitv1.Host_Stream_FullMethodName,
		snakepitv1.Host_CloseSession_FullMethodName,
		snakepitv1.Host_CopySession_FullMethodName,
		snakepitv1.Host_Ping_FullMethodName,
		snakepitv1.Host_Status_FullMethodName,
		snakepitv1.Host_ListTools_FullMethodName,
		snakepitv1.Host_ListWorkers_FullMethodName,
		snakepitv1.Host_ListSessions_FullMethodName,
		healthv1.Health_Check_FullMethodName,
		healthv1.Health_Watch_FullMethodName,
		snakepitv1.Cluster_Status_FullMethodName:
		return true
	}
	return false
}

// checkPermission refuses a caller what only operators may do.
func (a *api) checkPermission(ctx context.Context, method string) error {
	if p := access.Of(ctx); p != nil {
		return p.Require(RoleOf(method))
	}
	if forCallers(method) || a.cfg.MayOperate == nil || a.cfg.MayOperate(ctx) {
		return nil
	}
	e := errdefs.New(errdefs.PermissionDenied, "this client's certificate is a caller's, and %s is for operators", path.Base(method))
	e.Hint = "`snakepit cluster init-tls --operator NAME`, where the authority's key is, makes an operator's certificate"
	return e
}
