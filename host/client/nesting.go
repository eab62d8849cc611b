package client

import (
	"context"
)

type parentKey struct{}

// withParent is the context of a function that the host calls. The calls that it makes carry
// parent, by which the host sees that they are part of that call.
func withParent(ctx context.Context, parent string) context.Context {
	if parent == "" { // the host is older
		return ctx
	}
	return context.WithValue(ctx, parentKey{}, parent)
}

func parentOf(ctx context.Context) string {
	parent, _ := ctx.Value(parentKey{}).(string)
	return parent
}

type nodeKey struct{}

// withNode is the context of a stream to a node. The functions that are called over the
// stream inherit it.
func withNode(ctx context.Context, n *nodeConn) context.Context {
	return context.WithValue(ctx, nodeKey{}, n.address)
}

// parentsNode is the node that has called the function which now makes a call; nil: none. That
// node alone knows by the parent what the call is nested in, and hands it on if needed.
func (c *clusterConn) parentsNode(ctx context.Context) *nodeConn {
	if parentOf(ctx) == "" {
		return nil
	}
	address, _ := ctx.Value(nodeKey{}).(string)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.nodes {
		if n.address == address {
			return n
		}
	}
	return nil
}
