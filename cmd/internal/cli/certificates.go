package cli

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/tokens"
)

type revokedCertificates struct {
	Certificates []tokens.ListedCertificate `json:"certificates" doc:"the certificates that the cluster knows and refuses now"`
	Warning      string                     `json:"warning,omitempty" doc:"why other nodes may still accept them"`
}

func (p *program) clusterCertificatesCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "certificates",
		Short: "List the certificates of clients and operators",
		Long: `List the certificates that have connected to any node, and those that init-tls has left in the folder
clients of this node's tls_dir. A certificate leaves the list a day after it has expired.`,
		Example:           `  snakepit cluster certificates`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, p.withHostTokens(func(ctx context.Context, h hostTokens, _ []string) error {
		all, err := h.Certificates(ctx)
		if err != nil {
			return err
		}
		defer p.warnIfCutOff(ctx, h.host)
		if p.json() {
			return output.JSON(p.stdout, output.Filled(all))
		}
		return output.Table(p.stdout, certificateRows(all))
	}))
}

func (p *program) clusterRevokeCommand() *cobra.Command {
	var serial string
	cmd := p.command(&cobra.Command{
		Use:   "revoke NAME|--serial NUMBER",
		Short: "Revoke a client's or an operator's certificate",
		Long: `Revoke a certificate on all nodes. A name revokes every certificate that was issued for that name until
now, and later ones are valid. A serial number revokes that one certificate, such as the old one after a
replacement. snakepit cluster certificates lists both.

The nodes refuse the certificate's requests at once, and close its connections within two seconds. A
revocation can't be undone. For a node's certificate, use snakepit cluster remove.`,
		Example: `  snakepit cluster revoke reports
  snakepit cluster revoke --serial 5f2c09d1a7b3`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}, p.withHostTokens(func(ctx context.Context, h hostTokens, args []string) error {
		ended, warning, err := h.RevokeCertificates(ctx, strings.Join(args, ""), serial)
		if err != nil {
			return err
		}
		out := tokens.Outcome{Shared: true, Warning: cmp.Or(warning, warningOfNodesAway(ctx, h, "certificate"))}
		if p.json() {
			return output.JSON(p.stdout, revokedCertificates{ended, out.Warning})
		}
		defer p.printReach(out, "all nodes of the cluster refuse it; a node that is down will refuse it once it's back")
		return output.Table(p.stdout, certificateRows(ended))
	}))
	cmd.Flags().StringVar(&serial, "serial", "", "revoke only the certificate with this `NUMBER`, in hexadecimal digits")
	complete(cmd, "serial", cobra.NoFileCompletions)
	return cmd
}

// withHostTokens is withTokens for a command that needs a running host.
func (p *program) withHostTokens(run func(context.Context, hostTokens, []string) error) func(context.Context, []string) error {
	onRemote := tokenAction(func(ctx context.Context, admin tokens.Admin, args []string) error {
		remote, _ := admin.(hostTokens)
		return run(ctx, remote, args)
	})
	return func(ctx context.Context, args []string) error {
		return p.withHost(ctx, func(ctx context.Context, h backend.Host) error { return onRemote.onHost(ctx, h, args) })
	}
}

func certificateRows(all []tokens.ListedCertificate) [][]string {
	rows := [][]string{{"NAME", "ROLE", "SERIAL", "OFFERS", "ISSUED", "EXPIRES", "STATE"}}
	for _, c := range all {
		role, state := "client", "valid"
		if c.IsOperator {
			role = "operator"
		}
		switch {
		case c.IsRevoked:
			state = "revoked"
		case time.Now().After(c.Expires):
			state = "expired"
		}
		offers := cmp.Or(strings.Join(c.Offers, ","), "-")
		rows = append(rows, []string{c.Name, role, c.Serial, offers, c.Issued.Local().Format(time.DateTime), c.Expires.Local().Format(time.DateOnly), state})
	}
	return rows
}
