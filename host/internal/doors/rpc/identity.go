package rpc

import (
	"context"
	"net"
	"os"
	"os/user"
	"strconv"
	"sync"

	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/tap"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/sockets"
)

// clientIdentity is who is at the other end of a connection. It's found at the first call.
type clientIdentity struct {
	once    sync.Once
	encoded string

	principal *access.Principal // only the connection's reader uses it
}

// withPrincipal gives each request the principal of its connection. gRPC calls it on the connection's reader.
func (a *api) withPrincipal(ctx context.Context, _ *tap.Info) (context.Context, error) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return ctx, nil
	}
	from, ok := p.Addr.(clientAddr)
	if !ok {
		return ctx, nil
	}
	if from.who.principal == nil {
		from.who.principal = a.cfg.Identify(ctx)
	}
	return access.With(ctx, from.who.principal), nil
}

// identityOf returns the caller of a request at a socket or at the cluster's port. At the HTTP port,
// the request's principal replaces it.
func identityOf(ctx context.Context) string {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return identity.Local
	}
	from, ok := p.Addr.(clientAddr)
	if !ok {
		return identity.Unknown
	}
	from.who.once.Do(func() { from.who.encoded = identify(ctx, from.client.Conn) })
	return from.who.encoded
}

func identify(ctx context.Context, conn net.Conn) string {
	if socket, ok := conn.(*net.UnixConn); ok {
		return identifyUser(socket)
	}
	caller := identity.Caller{Kind: identity.Cluster, Name: link.Caller(ctx).Name}
	caller.Address, _, _ = net.SplitHostPort(conn.RemoteAddr().String()) // a connection without a port has no address
	return caller.Encode()
}

func identifyUser(socket *net.UnixConn) string {
	process, err := sockets.PeerOf(socket)
	if err != nil {
		return identity.Unknown
	}
	if process.UID == os.Geteuid() {
		return identity.Local
	}
	caller := identity.Caller{Kind: identity.User, Name: strconv.Itoa(process.UID)}
	if account, err := user.LookupId(caller.Name); err == nil {
		caller.Name = account.Username
	}
	return caller.Encode()
}
