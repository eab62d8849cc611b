package mcpserver

import (
	"context"
	"crypto/rand"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/access"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// followInterval is the time within which clients hear of changed tools.
	followInterval = time.Second
	closeTimeout   = 5 * time.Second
)

// Host has the tools. Its methods get the caller's access.Principal in their contexts.
type Host interface {
	// Tools lists what can be called.
	Tools(ctx context.Context) ([]driver.OfferedTool, error)
	// Run makes a call, and passes its progress and its result on.
	Run(ctx context.Context, r driver.Request, each func(driver.Message) error) error
	// CloseSession ends a session.
	CloseSession(ctx context.Context, id string) error
}

// Config says what is offered.
type Config struct {
	Host    Host
	Version string
	Tools   []string // names, in which * is any text; none: all
}

// server has the tools of one principal.
type server struct {
	Config

	mcp       *mcp.Server
	principal *access.Principal // nil on standard input and output
	calls     atomic.Int64
	sessions  sync.Map // the host's, by sessionKey

	mu      sync.Mutex                    // guards offered, and is held while that's given to mcp
	offered map[string]driver.OfferedTool // by the name that clients see
}

// sessionKey has the pool, since a session of the host belongs to one.
type sessionKey struct {
	client *mcp.ServerSession
	pool   string
}

func newServer(cfg Config, p *access.Principal) *server {
	s := &server{Config: cfg, principal: p}
	s.mcp = mcp.NewServer(&mcp.Implementation{Name: "snakepit", Version: cfg.Version}, &mcp.ServerOptions{
		Capabilities: &mcp.ServerCapabilities{Tools: &mcp.ToolCapabilities{ListChanged: true}},
		SetCacheable: func(_ context.Context, _ mcp.Request, c *mcp.Cacheable) { c.CacheScope = "private" },
	})
	return s
}

// ServeStdio serves one client until its input or ctx ends.
func ServeStdio(ctx context.Context, cfg Config, in io.Reader, out io.Writer) error {
	s := newServer(cfg, nil)
	s.offerTools(ctx)
	defer s.closeSessions(ctx)
	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	following.Go(func() { every(ctx, func() { s.offerTools(ctx) }) })
	return s.mcp.Run(ctx, &mcp.IOTransport{Reader: io.NopCloser(in), Writer: keptOpen{out}})
}

type keptOpen struct{ io.Writer }

func (keptOpen) Close() error { return nil }

func every(ctx context.Context, do func()) {
	for {
		select {
		case <-time.After(followInterval):
			do()
		case <-ctx.Done():
			return
		}
	}
}

// sessionOf is the host's session for a client's; empty for a request that stands alone.
func (s *server) sessionOf(client *mcp.ServerSession, pool string) driver.SessionID {
	if pool == "" || s.principal != nil && client.ID() == "" {
		return ""
	}
	found, _ := s.sessions.LoadOrStore(sessionKey{client, pool}, "mcp-"+rand.Text())
	id, _ := found.(string)
	return driver.SessionID(id)
}

// replaceExpired lets a client go on when its pool refuses the client's own session as expired. The
// client hasn't chosen that id, so it can't choose another. It gets the error once.
func (s *server) replaceExpired(key sessionKey, id driver.SessionID, err error) error {
	if !mayBeAbout(err, id) || !s.sessions.CompareAndDelete(key, string(id)) {
		return err
	}
	told := *errdefs.Of(err)
	told.Hint = "what this client's session held is gone; its next call begins a new session"
	return &told
}

// mayBeAbout reports false for the error of another session, which a tool has passed on. A message
// has the id behind its token's name, and cuts the two when they are long.
func mayBeAbout(err error, id driver.SessionID) bool {
	message := errdefs.Of(err).Message
	return strings.Contains(message, string(id)) || strings.Contains(message, "…")
}

// closeSessions ends the host's sessions whose clients have left.
func (s *server) closeSessions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(access.With(context.WithoutCancel(ctx), s.principal), closeTimeout)
	defer cancel()
	open := maps.Collect(s.sessions.Range) // first: a client that comes meanwhile isn't among them
	clients := slices.Collect(s.mcp.Sessions())
	for found, value := range open {
		if key, _ := found.(sessionKey); !slices.Contains(clients, key.client) {
			id, _ := value.(string)
			s.sessions.Delete(key)
			_ = s.Host.CloseSession(ctx, id) // else it expires
		}
	}
}
