package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/client"
)

// cluster is the three hosts of the example.
type cluster struct {
	options

	dir   string
	nodes []*node
	all   *client.Client // connected to all hosts
}

// begin starts the hosts. The first one makes the cluster, and the others join it.
func (c *cluster) begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for i := range 3 {
		c.nodes = append(c.nodes, newNode(c.dir, fmt.Sprint("n", i+1)))
	}
	first := c.nodes[0]
	if err := first.start(ctx, c.options); err != nil {
		return err
	}
	token, err := first.api.NewClusterToken(ctx, 2, "the example")
	if err != nil {
		return err
	}
	if err := c.join(ctx, token); err != nil {
		return err
	}
	var addresses []string
	for _, n := range c.nodes {
		addresses = append(addresses, n.address)
	}
	certificate, err := c.certify()
	if err != nil {
		return err
	}
	if c.all, err = client.Dial(ctx, strings.Join(addresses, ","), client.WithTLS(certificate)); err != nil {
		return err
	}
	return c.settle(ctx)
}

// certify gets a certificate for the nodes' ports from the authority that the first node has made, as
// `snakepit cluster init-tls --operator` does.
func (c *cluster) certify() (*tls.Config, error) {
	authority, err := link.OpenAuthority(filepath.Join(c.nodes[0].dir, "tls"))
	if err != nil {
		return nil, err
	}
	files, err := authority.IssueClientAs(filepath.Join(c.dir, "client"), "example", link.RoleOperator)
	if err != nil {
		return nil, err
	}
	return link.ClientTLS(files)
}

// join starts all hosts but the first, at the same time.
func (c *cluster) join(ctx context.Context, token string) error {
	errs := make([]error, len(c.nodes))
	var starting sync.WaitGroup
	for i, n := range c.nodes[1:] {
		starting.Go(func() {
			errs[i] = n.start(ctx, c.options, "--join", c.nodes[0].address, "--join-token", token)
		})
	}
	starting.Wait()
	return errors.Join(errs...)
}

// settle waits until all three hosts vote. A new node gets its vote once it has caught
// up.
func (c *cluster) settle(ctx context.Context) error {
	for {
		status, err := c.all.ClusterStatus(ctx)
		if err != nil {
			return err
		}
		voters := 0
		for _, n := range status.GetNodes() {
			if n.GetVoter() && n.GetAnswers() {
				voters++
			}
		}
		if voters == len(c.nodes) {
			return nil
		}
		if err := pause(ctx); err != nil {
			return err
		}
	}
}

// describe prints the summary that `snakepit cluster status` begins with.
func (c *cluster) describe(ctx context.Context, w io.Writer) error {
	status, err := c.all.ClusterStatus(ctx)
	if err != nil {
		return err
	}
	say(w, "\n%s.\n\n", status.GetSummary())
	return nil
}

// leader returns the node that leads.
func (c *cluster) leader(ctx context.Context) (*node, error) {
	status, err := c.all.ClusterStatus(ctx)
	if err != nil {
		return nil, err
	}
	return c.node(status.GetLeader()), nil
}

// node returns the node with an id; nil: there is none.
func (c *cluster) node(id string) *node {
	if i := slices.IndexFunc(c.nodes, func(n *node) bool { return n.id == id }); i >= 0 {
		return c.nodes[i]
	}
	return nil
}

// end stops all hosts at once: a host that stops alone would wait for others to take its
// sessions.
func (c *cluster) end(ctx context.Context) error {
	if c.all != nil {
		_ = c.all.Close() // some of its hosts may be gone
	}
	errs := make([]error, len(c.nodes))
	var ending sync.WaitGroup
	for i, n := range c.nodes {
		ending.Go(func() { errs[i] = n.end(ctx, c.program) })
	}
	ending.Wait()
	return errors.Join(errs...)
}

// pause waits a moment.
func pause(ctx context.Context) error {
	select {
	case <-time.After(100 * time.Millisecond):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
