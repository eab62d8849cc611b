package cli

import (
	"context"
	"strings"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
)

// dialTarget dials the running host. Over the network it uses the certificates in tls_dir, if that is
// set. A socket needs no certificate: only its user can open it.
func (p *program) dialTarget(ctx context.Context, target string) (backend.Host, error) {
	c, err := p.settings()
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(target, "http://") || strings.HasPrefix(target, "https://") {
		return backend.DialURL(ctx, target, strings.TrimSpace(p.getenv("SNAKEPIT_TOKEN")))
	}
	if dir := c.TLSDir; dir != "" && !ofSocket(target) {
		return backend.DialTLS(ctx, target, dir)
	}
	return p.dial(ctx, target)
}

// ofSocket reports whether a target is a socket's path.
func ofSocket(target string) bool {
	return strings.Contains(target, "/")
}
