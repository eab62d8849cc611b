package mcpserver

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/internal/sleep"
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
	// Offer offers the host tool by which tools log to their clients and ask them questions.
	Offer(ctx context.Context, tool snakepit.HostTool) error
	// PoolsOfSession returns a record with at least a session's pool and former pools. The record is empty if there is no such
	// session, or the caller may not see it.
	PoolsOfSession(ctx context.Context, id string) driver.Session
	// StartingPools names the pools that have no tools yet. Requests wait for those.
	StartingPools(ctx context.Context) []string
}

// Config says what is offered.
type Config struct {
	Host    Host
	Version string
	Tools   []string         // names, in which * is any text; none: all
	Knobs   *config.Settings // for the server's name, its instructions, the log and timeouts; nil: the defaults
	// OwnsHost says that Host runs with Knobs, and serves only this server's client.
	OwnsHost bool
	Start    Start   // nil: Host exists already
	Cluster  Cluster // nil: no other node serves this server's clients
}

// Start is the start of a host that doesn't exist yet when its server begins to read standard input.
type Start interface {
	// Await blocks until the start has ended. No method of the host is called before it has returned nil.
	Await(ctx context.Context) error
	// HasBuilt reports whether the start has begun to build an environment.
	HasBuilt() bool
}

// Cluster is what a server knows of the other nodes.
type Cluster interface {
	// IsNode reports whether the host is a node of a cluster.
	IsNode() bool
	// Relays names the host tools by which the servers of the other nodes are reached.
	Relays() []string
}

// node is what all clients of one process share.
type node struct {
	Config

	jobs     mcptool.Jobs
	sessions sessionTable // of HTTP clients
	relay    string       // the name of the host tool by which workers and other nodes reach this node; may be empty
	stdio    *session     // the one client on standard input and output; nil over HTTP

	handedOver chan struct{} // closed when the next process gets the sessions
}

func newNode(cfg Config) *node {
	if cfg.Knobs == nil {
		cfg.Knobs = &config.Settings{MCPLog: defaults.MCPLog, CallTimeout: defaults.CallTimeout, StreamTimeout: defaults.StreamTimeout, ResultTTL: defaults.ResultTTL}
	}
	return &node{Config: cfg, handedOver: make(chan struct{})}
}

// resultForm is a value of the knob mcp_results.
type resultForm struct {
	schema func(driver.Tool) jsontool.Schema // returns nil for a tool without an output schema
	result func(t driver.Tool, payload []byte) (*mcp.CallToolResult, error)
}

func (n *node) resultForm() resultForm {
	switch n.Knobs.MCPResults {
	case "structured":
		return resultForm{mcptool.OutputSchema, mcptool.Result}
	case "unstructured":
		return resultForm{func(driver.Tool) jsontool.Schema { return nil }, mcptool.UnstructuredResult}
	}
	return resultForm{mcptool.CompactOutputSchema, mcptool.CompactResult}
}

// server has the tools, resources and prompts of all principals that are narrowed alike.
type server struct {
	*node

	mcp    *mcp.Server
	rights *access.Principal // only its Pools and Tools count

	lacksSessions   bool // its clients have no sessions of their own
	hasSeveralPools atomic.Bool
	hasChanged      atomic.Bool // the lists have changed after the first offer

	listing sync.Mutex // is held during offer, so that an older list never replaces a newer one

	mu            sync.Mutex // guards the fields below, and is held while mcp gets the changes
	startingSince time.Time  // zero: the tools of all pools are known
	offered       map[offerKey]driver.OfferedTool
	templates     map[string]*mcptool.Template // of all resources
	rivals        map[string]string            // by the URIs that mean the same in several pools: which resources have them
}

func newServer(n *node, rights *access.Principal) *server {
	s := &server{node: n, rights: rights, templates: map[string]*mcptool.Template{}}
	capabilities := &mcp.ServerCapabilities{
		Tools:      &mcp.ToolCapabilities{ListChanged: true},
		Resources:  &mcp.ResourceCapabilities{ListChanged: true},
		Prompts:    &mcp.PromptCapabilities{ListChanged: true},
		Logging:    &mcp.LoggingCapabilities{}, //nolint:staticcheck // deprecated, but clients use it
		Extensions: object{tasksExtension: object{}},
	}
	s.mcp = mcp.NewServer(&mcp.Implementation{Name: cmp.Or(n.Knobs.MCPName, defaults.MCPName), Version: n.Version}, &mcp.ServerOptions{
		Instructions: n.Knobs.MCPInstructions, Capabilities: capabilities, CompletionHandler: s.complete,
		SetCacheable: func(_ context.Context, _ mcp.Request, c *mcp.Cacheable) { c.CacheScope = "private" },
	})
	s.addTaskMethods()
	s.mcp.AddReceivingMiddleware(passLargeParts, s.withClient, s.withStarted, s.withTasks, s.withResource)
	return s
}

// every calls do each followInterval until ctx ends.
func every(ctx context.Context, do func()) {
	for sleep.For(ctx, followInterval) {
		do()
	}
}
