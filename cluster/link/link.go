package link

import (
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/sockets"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	handshakeTimeout      = 5 * time.Second       // for a connection's first byte, or its TLS handshake
	lingerTime            = time.Second           // after a failed TLS handshake
	acceptRetryDelay      = 50 * time.Millisecond // after a failed accept
	joinConnLifetime      = 30 * time.Second      // for the whole exchange with a newcomer
	maxPending            = 256                   // connections that haven't finished their handshake
	acceptBacklog         = 64                    // connections of one protocol that wait to be accepted
	maxClientConns        = 8192 + 1024           // open connections of clients, and second ones for their calls
	maxNodeConns          = 1024                  // open connections of nodes, for Raft and for calls each
	maxJoinConns          = 32                    // open connections of newcomers
	maxJoinConnsPerSource = 8                     // open connections of newcomers from one source, see sourceOf
)

// Config says where a link listens, and which certificates it uses. Only Addr must be
// set.
type Config struct {
	Addr      string    // HOST:PORT; port 0 picks a free port
	Advertise string    // the address that others dial; by default the address that the link listens on
	Identity  *Identity // certificates; nil means none, which is allowed on loopback only
	Node      string    // this node's id, which the identity must name; if it's empty, any node's identity will do
	// Removed reports whether a node has been removed from the cluster. Its certificate
	// may be valid for years. A removed node can open connections for calls between
	// nodes only, where it's told that it was removed. Removed isn't called for a
	// certificate that names no node. If Removed is nil, no node counts as removed. Removed mustn't block.
	Removed func(node string) bool
	// IsRevoked reports whether a client's certificate is revoked. The link closes that client's connections, and leaves it to
	// the API to refuse its requests until then. If IsRevoked is nil, none is revoked. It mustn't block.
	IsRevoked func(*access.Certificate) bool
	Logger    hclog.Logger // if it's nil, nothing is logged
}

// Link is the port of one node. It accepts and dials every connection between nodes.
type Link struct {
	cfg         Config
	log         hclog.Logger
	tcpListener net.Listener
	listeners   map[protocol]*protocolListener
	pending     *pendingConns

	dialledNodes sync.Map // the set of those in open that DialNode has made
	certified    sync.Map // *trackedConn to *certifiedConn

	mu     sync.Mutex // guards the fields below
	closed bool
	open   map[net.Conn]struct{} // accepted or dialled, and not closed yet
}

// Listen opens the port. It accepts no connection before [Link.Run].
//
// Errors: invalid_config for an address that is malformed or taken, for an address outside loopback
// without an identity, and for an identity that isn't this node's.
func Listen(ctx context.Context, cfg Config) (*Link, error) {
	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	if err := cfg.checkAddresses(ctx); err != nil {
		return nil, err
	}
	if cfg.Identity != nil {
		if err := cfg.Identity.Who().checkNode(cfg.Node, cfg.Identity.files.Certificate); err != nil {
			return nil, err
		}
	}
	var lc net.ListenConfig
	l, err := lc.Listen(ctx, "tcp", cfg.Addr)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "the cluster's port")
	}
	n := &Link{
		cfg: cfg, log: cfg.Logger.Named("link"), tcpListener: l,
		listeners: map[protocol]*protocolListener{}, pending: newPendingConns(), open: map[net.Conn]struct{}{},
	}
	for _, p := range protocols() {
		n.listeners[p] = newProtocolListener(n, p)
	}
	return n, nil
}

// checkAddresses refuses addresses outside loopback when there are no certificates.
func (c Config) checkAddresses(ctx context.Context) error {
	for _, addr := range []string{c.Addr, c.Advertise} {
		if addr == "" && c.Addr != "" {
			continue
		}
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			return errdefs.Wrap(errdefs.InvalidConfig, err, "the cluster's address %q isn't HOST:PORT", addr)
		}
		if c.Identity == nil && !isLoopback(ctx, host) {
			e := errdefs.New(errdefs.InvalidConfig, "the cluster's address %s can be reached from elsewhere, and there are no certificates", addr)
			e.Hint = "cluster_insecure is only for loopback: leave it out, or stay on 127.0.0.1"
			return e
		}
	}
	return nil
}

// isLoopback reports whether all addresses of a host are loopback addresses.
func isLoopback(ctx context.Context, host string) bool {
	if ip := net.ParseIP(host); ip != nil {
		return ip.IsLoopback()
	}
	if host == "" {
		return false // a listener on every interface
	}
	addrs, err := net.DefaultResolver.LookupIPAddr(ctx, host)
	for _, a := range addrs {
		if !a.IP.IsLoopback() {
			return false
		}
	}
	return err == nil && len(addrs) > 0
}

// Addr is the address that others dial.
func (l *Link) Addr() string {
	if l.cfg.Advertise != "" {
		return l.cfg.Advertise
	}
	return l.tcpListener.Addr().String()
}

// Run accepts connections until ctx ends. It returns an error if the listener fails
// before. It returns after every goroutine has ended and every connection is closed,
// including connections in use.
func (l *Link) Run(ctx context.Context) error {
	var handshakes sync.WaitGroup
	stop := context.AfterFunc(ctx, func() { _ = l.tcpListener.Close() })
	defer stop()
	accepting, end := context.WithCancel(ctx)
	handshakes.Go(func() { l.recheckAll(accepting) })
	err := l.accept(ctx, &handshakes)
	end()
	l.closeAll()
	handshakes.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return err
}

func (l *Link) accept(ctx context.Context, handshakes *sync.WaitGroup) error {
	for {
		conn, err := sockets.RawTCPListener{Listener: l.tcpListener}.Accept()
		if err != nil {
			if !errors.Is(err, net.ErrClosed) && sleep.For(ctx, acceptRetryDelay) {
				continue // such as too many open files
			}
			return err
		}
		entry := l.pending.add(conn)
		handshakes.Go(func() {
			defer l.pending.remove(entry)
			l.handle(ctx, conn)
		})
	}
}

// dial opens a connection to another node. node is the id that its certificate must
// name. If node is empty, every node of the cluster's authority is accepted.
func (l *Link) dial(ctx context.Context, p protocol, addr, node string) (net.Conn, error) {
	if l.cfg.Identity == nil {
		if host, _, err := net.SplitHostPort(addr); err != nil || !isLoopback(ctx, host) {
			return nil, errdefs.New(errdefs.InvalidConfig, "%s can't be dialled without certificates", addr)
		}
	}
	var d net.Dialer
	raw, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	raw = sockets.RawTCP(raw)
	if !l.track(raw) {
		_ = raw.Close()
		return nil, net.ErrClosed
	}
	conn, err := l.clientHandshake(ctx, raw, p, addr, node)
	if err != nil {
		l.discard(raw)
		return nil, err
	}
	tracked := &trackedConn{Conn: conn, raw: raw, link: l}
	l.watch(tracked)
	if p == protocolNode {
		l.dialledNodes.Store(raw, nil)
		tracked.release = func() { l.dialledNodes.Delete(raw) }
	}
	return tracked, nil
}

// clientHandshake tells the other side the protocol, and checks its certificate.
func (l *Link) clientHandshake(ctx context.Context, raw net.Conn, p protocol, addr, node string) (net.Conn, error) {
	if l.cfg.Identity == nil {
		_, err := raw.Write([]byte{byte(p)})
		return raw, err
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, l.cfg.Identity.clientConfig(p, node, host))
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return conn, nil
}

// ended reports whether Run has closed the link.
func (l *Link) ended() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.closed
}

// KeepDialledOpen lets the present connections of DialNode outlast Run. Their users close them.
func (l *Link) KeepDialledOpen() {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.open, func(c net.Conn, _ struct{}) bool {
		_, isDialled := l.dialledNodes.Load(c)
		return isDialled
	})
}

// track records an open connection. It returns false if the link has ended.
func (l *Link) track(c net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.open[c] = struct{}{}
	}
	return !l.closed
}

func (l *Link) discard(c net.Conn) {
	l.mu.Lock()
	delete(l.open, c)
	l.mu.Unlock()
	_ = c.Close()
}

// closeAll closes every connection and listener, because a blocked read would never return
// otherwise.
func (l *Link) closeAll() {
	l.mu.Lock()
	l.closed = true
	open := l.open
	l.open = map[net.Conn]struct{}{}
	l.mu.Unlock()
	for c := range open {
		_ = c.Close()
	}
	for _, d := range l.listeners {
		_ = d.Close()
	}
}
