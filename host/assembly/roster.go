package assembly

import (
	"context"
	"strings"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/internal/doors/edge"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/tokens"
)

// roster implements access.Roster. The cluster's port opens before the tokens do, but the API answers only afterwards.
type roster struct{ tokens atomic.Pointer[tokens.Set] }

// IsRevoked implements access.Roster.
func (r *roster) IsRevoked(c *access.Certificate) bool {
	set := r.tokens.Load()
	return set != nil && set.IsRevoked(c)
}

// HasOwner implements access.Roster. The calls that jobs make count as owned, since a job may be a token's.
func (r *roster) HasOwner(id string) bool {
	name, _, hasPrefix := strings.Cut(id, "/")
	return hasPrefix && (edge.IsOwner(name) || jobs.IsRunID(id) || r.tokens.Load().HasName(name))
}

// identify returns the principal of a connection to a Unix socket or to the cluster's port. The socket's mode, a node's
// certificate, or the knob cluster_insecure lets in whoever has no client's certificate.
func (r *roster) identify(ctx context.Context) *access.Principal {
	c := link.CallerCertificate(ctx)
	if c == nil {
		return access.Trusted()
	}
	r.tokens.Load().NoteCertificate(*c)
	return access.NewCertified(*c, r)
}
