package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// resultsWait bounds the sending of the kept results to one node.
const resultsWait = 10 * time.Second

// receiversEvery is how often a node looks which nodes are to get copies of its results.
const receiversEvery = 500 * time.Millisecond

// HandOverResults gives the results of calls with ids to the first other node that takes them. The
// engine has ended by then.
func (n *Node) HandOverResults(ctx context.Context) {
	count := n.engine.Handover().KeptResults().Len()
	if count == 0 {
		return
	}
	var err error
	for _, other := range n.registry().OtherNodes() {
		if err = n.sendResults(ctx, other); err == nil {
			n.cfg.Logger.Info("the results of calls with ids were handed over", "results", count, "to", other)
			return
		}
	}
	if err != nil {
		n.cfg.Logger.Warn("no other node takes the results of calls with ids", "results", count, "error", err)
	}
}

func (n *Node) sendResults(ctx context.Context, to string) error {
	ctx, cancel := context.WithTimeout(ctx, resultsWait)
	defer cancel()
	client, err := n.dialResults(ctx, to)
	if err != nil {
		return err
	}
	return n.engine.Handover().KeptResults().Send(ctx, client)
}

func (n *Node) dialResults(ctx context.Context, node string) (snakepitv1.ResultsClient, error) {
	conn, err := n.registry().Dial(ctx, node)
	return snakepitv1.NewResultsClient(conn), err
}

// copyResults sends copies of the results to each start of each other node, until ctx ends.
func (n *Node) copyResults(ctx context.Context) {
	var copying sync.WaitGroup
	defer copying.Wait()
	stops := map[driver.Owner]context.CancelFunc{}
	every := time.NewTicker(receiversEvery)
	defer every.Stop()
	for {
		receivers := n.resultReceivers()
		for to, stop := range stops {
			if !slices.Contains(receivers, to) {
				stop()
				delete(stops, to)
			}
		}
		for _, to := range receivers {
			if stops[to] == nil {
				stops[to] = n.startCopying(ctx, &copying, to.Node)
			}
		}
		select {
		case <-every.C:
		case <-ctx.Done():
			return
		}
	}
}

func (n *Node) resultReceivers() []driver.Owner {
	if n.cfg.Knobs.CallIDs == "memory" || !n.Quorum() {
		return nil
	}
	return n.registry().OtherOwners()
}

func (n *Node) startCopying(ctx context.Context, copying *sync.WaitGroup, to string) context.CancelFunc {
	ctx, stop := context.WithCancel(ctx)
	dial := func(ctx context.Context) (snakepitv1.ResultsClient, error) { return n.dialResults(ctx, to) }
	copying.Go(func() { n.engine.Handover().KeptResults().CopyTo(ctx, dial) })
	return stop
}
