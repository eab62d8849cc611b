package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func (p *program) pageCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "page",
		Short: "Print a link that signs a browser in to the web page",
		Long: `Print a new link to the web page of the running host, which needs the knob http_listen. The link signs
one browser in as an operator. It works once, within 15 minutes, and only on the node that has made it.

Keep it like a password. Over the HTTP port, the command needs an admin's token.`,
		Example:           `  snakepit page`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error { return p.withHost(ctx, p.printPage) })
}

// signInLink is what `page` prints.
type signInLink struct {
	Page string `json:"page" doc:"a link that signs one browser in to the web page; it's valid for 15 minutes"`
}

func (p *program) printPage(ctx context.Context, h backend.Host) error {
	unable := withHintOf(errdefs.New(errdefs.Unimplemented, "this host has no data directory"), "open its HTTP port in a browser, and paste a token")
	api, ok := h.(hostWithTokens)
	if !ok {
		return unable
	}
	made, err := api.Access().CreateSignInLink(ctx, &snakepitv1.CreateSignInLinkRequest{})
	switch {
	case errdefs.ReasonOf(err) == errdefs.Unimplemented:
		return unable
	case err != nil:
		return err
	case p.json():
		return output.JSON(p.stdout, signInLink{made.GetUrl()})
	}
	_, err = fmt.Fprintln(p.stdout, output.Clean(made.GetUrl()))
	return err
}
