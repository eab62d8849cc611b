package toolcatalog

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// offerDelay is the pause after a change, so that changes that come together are
	// written together.
	offerDelay = 100 * time.Millisecond
	offerRetry = time.Second
	offerWait  = 10 * time.Second // limit for one write to the registry
)

// Publisher tells the registry which tools this node offers, in the background.
type Publisher struct {
	registry registry.Registry
	tools    func() []driver.OfferedTool
	log      hclog.Logger
	changed  chan struct{} // holds a token when the tools may have changed
}

// NewPublisher makes a publisher for the tools that a function lists. It starts nothing.
func NewPublisher(r registry.Registry, tools func() []driver.OfferedTool, log hclog.Logger) *Publisher {
	return &Publisher{registry: r, tools: tools, log: log, changed: make(chan struct{}, 1)}
}

// Wake says that the tools may have changed; it doesn't block.
func (p *Publisher) Wake() {
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// Run writes each change to the registry until ctx ends, and writes again when the node has
// registered anew. Before the first change it writes nothing: until a pool has a worker,
// the tools of this node's earlier start are the better guess.
func (p *Publisher) Run(ctx context.Context) {
	var published []driver.OfferedTool
	var publishedAs driver.Owner
	for p.await(ctx, publishedAs) && sleep.For(ctx, offerDelay) {
		p.drainWakeups()
		list, self := p.tools(), p.self()
		if self == publishedAs && slices.Equal(list, published) {
			continue
		}
		if err := p.publish(ctx, list); err == nil {
			published, publishedAs = list, self
		} else if sleep.For(ctx, offerRetry) {
			p.Wake()
		}
	}
}

// await waits for a change of the tools, or of the owner that they were published as. It
// returns false when ctx has ended.
func (p *Publisher) await(ctx context.Context, as driver.Owner) bool {
	var every <-chan time.Time
	if as != (driver.Owner{}) {
		every = time.Tick(offerRetry)
	}
	for {
		select {
		case <-p.changed:
			return true
		case <-every:
			if p.self() != as {
				return true
			}
		case <-ctx.Done():
			return false
		}
	}
}

// drainWakeups takes the token before the tools are read, since that covers the change.
func (p *Publisher) drainWakeups() {
	select {
	case <-p.changed:
	default:
	}
}

// self is this node's present registration; zero: none.
func (p *Publisher) self() driver.Owner {
	self, _ := p.registry.Self()
	return self
}

// publish writes the list of tools to the registry.
func (p *Publisher) publish(ctx context.Context, list []driver.OfferedTool) error {
	ctx, cancel := context.WithTimeout(ctx, offerWait)
	defer cancel()
	err := p.registry.PublishTools(ctx, list)
	if errdefs.ReasonOf(err) == errdefs.PayloadTooLarge {
		p.log.Error("other nodes aren't told of this node's tools", "tools", len(list), "error", err)
		return nil // the next change may make the list shorter
	}
	if err != nil {
		p.log.Debug("other nodes aren't told of this node's tools yet", "error", err)
	}
	return err
}
