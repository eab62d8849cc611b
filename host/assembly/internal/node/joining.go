package node

import (
	"cmp"
	"context"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// prepareJoin decides whether and where the node joins. With a secret, it blocks until the node has found
// its cluster.
func (n *Node) prepareJoin(ctx context.Context, id string) error {
	if n.cfg.SecretFile != "" {
		return n.form(ctx, id)
	}
	if err := n.ensureAuthority(); err != nil {
		return err
	}
	if len(n.cfg.Knobs.Join) == 0 {
		return nil
	}
	n.join = &cluster.Join{Addresses: n.joinAddresses(), Token: n.cfg.Knobs.JoinToken}
	if n.isMember {
		return nil
	}
	return n.checkJoining(ctx)
}

// joinAddresses is the knob join, with a port in each address.
func (n *Node) joinAddresses() (all []string) {
	for _, address := range n.cfg.Knobs.Join {
		all = append(all, config.WithPort(address))
	}
	return all
}

// checkJoining checks whether a new node can join with its configuration. Joining itself
// tries again for minutes, since members may still start. It returns an error that only an
// operator can mend, and logs what may change by itself.
func (n *Node) checkJoining(ctx context.Context) error {
	k := n.cfg.Knobs
	if err := checkJoinToken(k.JoinToken, k.TLSDir); err != nil {
		return err
	}
	var wrong, silent error
	for _, address := range k.Join {
		err := link.Probe(ctx, config.WithPort(address), k.TLSDir != "")
		switch {
		case err == nil:
			return nil
		case errdefs.ReasonOf(err) == errdefs.HostUnreachable:
			silent = err
		default:
			wrong = err
		}
	}
	if silent != nil && ctx.Err() == nil {
		n.cfg.Logger.Error("this node can't join yet, and goes on trying", "error", cmp.Or(wrong, silent))
		return nil
	}
	return wrong
}

// checkJoinToken refuses a token whose cluster uses TLS where this node doesn't. What else
// may be wrong with a token is found when it's used.
func checkJoinToken(token, tlsDir string) error {
	t, err := link.ParseToken(token)
	if err != nil || !t.Secure() || tlsDir != "" {
		return nil //nolint:nilerr // the members decide, and some have a token of another form
	}
	e := errdefs.New(errdefs.WrongCluster, "this token's cluster uses TLS, and this node runs without")
	e.Hint = "start it without cluster_insecure: it gets its certificate for the token"
	return e
}
