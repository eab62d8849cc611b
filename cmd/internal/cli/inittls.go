package cli

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) clusterInitTLSCommand() *cobra.Command {
	var dir, client, operator string
	var offers []string
	cmd := p.command(&cobra.Command{
		Use:   "init-tls [--dir DIR] [--client NAME [--offer TOOL[,TOOL]]|--operator NAME]",
		Short: "Create the cluster's certificate authority, or a client's certificate",
		Long: `Create the certificate authority that signs the certificates of a cluster. A cluster's first node
does that by itself. An existing authority is never overwritten. snakepit manual cluster is the guide.

A node gets its certificate when it starts. If it has the authority's key, it signs the certificate
itself. Otherwise it shows its join token to another node, which signs it. Nodes renew their
certificates before they expire.

With --client or --operator, the command creates a client's certificate in a folder of its own. That
folder is all that the client needs. --client is for programs, and allows calls, sessions and
reading the status. It reaches nothing that belongs to a token. With --offer, the program may also
offer the named host tools. --operator is for people who also change hosts and the cluster. If there
is no authority yet, it's created first. snakepit cluster revoke ends a certificate.`,
		Example: `  snakepit cluster init-tls --dir /etc/snakepit/tls
  snakepit cluster init-tls --dir /etc/snakepit/tls --client reports
  snakepit cluster init-tls --dir /etc/snakepit/tls --operator ann`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(context.Context, []string) error {
		c, err := newClient(client, operator, offers)
		if err != nil {
			return err
		}
		return p.initTLS(dir, c)
	})
	p.addFolderFlag(cmd, cmd.Flags(), &dir, "dir", "folder `DIR` of the certificates (default: tls in the data directory)")
	cmd.Flags().StringVar(&client, "client", "", "create a certificate for client `NAME`, for calls and sessions")
	cmd.Flags().StringVar(&operator, "operator", "", "create a certificate for operator `NAME`, for everything")
	cmd.Flags().StringSliceVar(&offers, "offer", nil, "let the client offer the host tools `TOOL[,TOOL]`; * is any text")
	complete(cmd, "offer", cobra.NoFileCompletions)
	complete(cmd, "client", cobra.NoFileCompletions)
	complete(cmd, "operator", cobra.NoFileCompletions)
	return cmd
}

// tlsClient is a client that gets a certificate. The zero value stands for no client.
type tlsClient struct {
	name   string
	role   link.Role
	offers []string
}

func newClient(client, operator string, offers []string) (tlsClient, error) {
	c, flag := tlsClient{name: client, role: link.RoleCaller}, "--client"
	switch {
	case len(offers) > 0 && client == "":
		return tlsClient{}, output.Usagef("--offer needs --client; an operator may offer every host tool")
	case client != "" && operator != "":
		return tlsClient{}, output.Usagef("--client and --operator name one certificate each: run the command once for each")
	case client == "" && operator == "":
		return tlsClient{}, nil
	case operator != "":
		c, flag = tlsClient{name: operator, role: link.RoleOperator}, "--operator"
	}
	if !clientName().MatchString(c.name) {
		return tlsClient{}, output.Usagef("%s %q: want letters, digits, dots, dashes and underscores, 64 at most", flag, output.Clip(c.name))
	}
	for _, tool := range offers {
		tool = strings.TrimSpace(tool)
		if !clientName().MatchString(strings.ReplaceAll(tool, "*", "_")) {
			return tlsClient{}, output.Usagef("--offer %q: want the name of a tool, in which * is any text", output.Clip(tool))
		}
		c.offers = append(c.offers, tool)
	}
	return c, nil
}

// clientName matches the valid names of a client. The client's folder has the same name.
func clientName() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9._-]{0,63}$`) }

// tlsResult is what init-tls has made.
type tlsResult struct {
	Dir       string   `json:"dir" doc:"folder of the certificates"`
	Authority bool     `json:"authority" doc:"true: the authority was created"`
	Files     []string `json:"files" doc:"files that were written"`
	ClientDir string   `json:"client_dir,omitempty" doc:"folder of the client's certificate"`
	Role      string   `json:"role,omitempty" doc:"what the client's certificate allows: caller or operator"`
}

func (p *program) initTLS(dir string, client tlsClient) error {
	dir, err := p.tlsDir(dir)
	if err != nil {
		return err
	}
	if own, _ := p.tlsDir(""); dir == own && !link.HasAuthority(dir) { // a node that joins gets its cluster's authority
		if err := p.refuseJoining(); err != nil {
			return err
		}
	}
	made := tlsResult{Dir: dir, Files: []string{}}
	mayExist := client.name != ""
	a, err := made.authority(mayExist)
	if err != nil {
		return err
	}
	if client.name != "" {
		if err := made.client(a, client); err != nil {
			return err
		}
	}
	if p.json() {
		return output.JSON(p.stdout, made)
	}
	_, err = fmt.Fprint(p.stdout, output.Clean(made.text(client)))
	return err
}

func (p *program) tlsDir(named string) (string, error) {
	if named == "" {
		data, err := p.dataDir()
		return filepath.Join(data, "tls"), err
	}
	dir, err := filepath.Abs(named)
	if err != nil {
		return "", output.Usagef("--dir %s: %w", output.Clip(named), err)
	}
	return dir, nil
}

// authority creates an authority. If an authority exists already, authority opens it if mayExist is
// true, and fails otherwise.
func (m *tlsResult) authority(mayExist bool) (*link.Authority, error) {
	a, err := link.NewAuthority(m.Dir, "snakepit cluster")
	if err == nil {
		m.Authority = true
		made := link.AuthorityFiles(m.Dir)
		m.Files = append(m.Files, made.Certificate, made.Key)
		return a, nil
	}
	if errdefs.ReasonOf(err) == errdefs.Exists && mayExist {
		return link.OpenAuthority(m.Dir)
	}
	if errdefs.ReasonOf(err) == errdefs.Exists && !link.HasAuthority(m.Dir) {
		e := errdefs.New(errdefs.Exists, "%s contains a CA's certificate, but not its key", m.Dir)
		e.Hint = "copy ca-key.pem there from where the authority was made. If that key is lost, move the folder away to make a new authority: all nodes and clients then need new certificates"
		return nil, e
	}
	if errdefs.ReasonOf(err) == errdefs.Exists {
		e := errdefs.New(errdefs.Exists, "%s already contains a CA", m.Dir)
		e.Hint = "its cluster trusts only that CA; use --client NAME for a client's certificate, or another --dir for another cluster's CA"
		return nil, e
	}
	return nil, err
}

func (m *tlsResult) client(a *link.Authority, c tlsClient) error {
	m.ClientDir = filepath.Join(m.Dir, link.ClientsFolder, c.name)
	m.Role = c.role.String()
	files, err := a.IssueClientAs(m.ClientDir, c.name, c.role, c.offers...)
	m.Files = append(m.Files, files.Authority, files.Certificate, files.Key)
	return err
}

// text says what was made, and what is to be done with it.
func (m *tlsResult) text(client tlsClient) string {
	var b strings.Builder
	if m.Authority {
		fmt.Fprintf(&b, `Created the authority of a new cluster in %[1]s:
  ca.pem      its certificate; not secret
  ca-key.pem  its key, with which nodes can be created. Keep it on this machine, and a copy in a safe place

`, m.Dir)
	}
	if client.name != "" {
		fmt.Fprintf(&b, `Created the certificate of %[3]s %[1]s in %[2]s:
  ca.pem  client.pem  client-key.pem

Next: copy that folder to the client over a secure channel, and set it there as tls_dir. Only the client may read client-key.pem.
`, client.name, m.ClientDir, client.role)
		return b.String()
	}
	fmt.Fprintf(&b, `Next:
  on this machine        snakepit serve … --cluster-listen THIS-HOST:7070 --tls-dir %[1]s
  for each other node    snakepit cluster token
  on its machine         snakepit serve … --cluster-listen ITS-HOST:7070 --join THIS-HOST:7070 --join-token TOKEN
  for a program          snakepit cluster init-tls --dir %[1]s --client NAME
  for an operator        snakepit cluster init-tls --dir %[1]s --operator NAME

Copy only the token to other machines: each node creates its own key, and gets its certificate for the token.
`, m.Dir)
	return b.String()
}
