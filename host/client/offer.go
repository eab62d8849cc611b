package client

import (
	"context"
	"strings"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Offer implements snakepit.Caller. It blocks until the host has taken the tool; if ctx
// ends before, the tool isn't offered. When the connection is lost or the host is
// replaced, the tool is offered again as soon as there is a host, until [Client.Withdraw]
// or Close. With several nodes, any of them takes it. [Client.Done] tells when a host
// refuses that for good.
//
// Any number of clients may offer one tool. A call goes to the client that has made the outer call, or else to any of them.
//
// Errors: exists, invalid_tool_name, invalid_arguments, rate_limited; host_unreachable;
// draining for a closed client.
func (c *Client) Offer(ctx context.Context, tool snakepit.HostTool) error {
	description := strings.ToValidUTF8(tool.Description, "\uFFFD") // as the host would have it
	request := &snakepitv1.HostTool{
		Tool:    &snakepitv1.Tool{Name: tool.Name, Description: description, InputSchema: tool.InputSchema},
		Exposed: !tool.Private, Tables: true, Override: tool.Override,
	}
	if err := refusal(request); err != nil {
		return err
	}
	if err := c.startOffers(); err != nil { //nolint:contextcheck // the tools outlive the offer
		return err
	}
	o := &offer{tool: tool, request: request, answer: make(chan error, 1)}
	if err := c.offers.add(o); err != nil {
		return err
	}
	select {
	case err := <-o.answer:
		return err
	case <-c.ctx().Done():
		return errClosed("the offer was cut off")
	case <-ctx.Done():
		c.offers.drop(o)
		return errdefs.Ended(ctx, "while the host was asked to take the tool "+tool.Name)
	}
}

// Withdraw takes back a tool that this client offers. It blocks until the tool can't be
// called any more. Its running calls finish. If ctx ends before, the tool is taken back
// all the same.
//
// Errors: tool_not_found for a tool that this client doesn't offer; unimplemented when
// the host's version can't do it, and then the tool stays.
func (c *Client) Withdraw(ctx context.Context, name string) error {
	if c.ctx().Err() != nil {
		return errClosed("the request was refused")
	}
	gone, err := c.offers.withdraw(name)
	if err != nil {
		return err
	}
	select {
	case <-gone:
		return nil
	case <-c.ctx().Done():
		return nil // Close takes back all tools
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while the host was asked to take back the tool "+name)
	}
}

// startOffers starts the goroutine that keeps tools offered, unless it runs.
func (c *Client) startOffers() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx().Err() != nil {
		return errClosed("the request was refused")
	}
	if !c.offering {
		c.offering = true
		c.serving.Go(func() { c.offers.run(c.ctx()) })
	}
	return nil
}
