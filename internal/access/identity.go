package access

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/arrival"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
)

// encodedIdentity is a principal's identity.Caller at one address.
type encodedIdentity struct{ address, text string }

// AdmitFrom is Admit for a request of the HTTP listener, whose context has the caller's address.
func (p *Principal) AdmitFrom(ctx context.Context, r *driver.Request, tools func(pool string) []driver.OfferedTool) error {
	return p.admit(r, arrival.Address(ctx), tools)
}

// identityAt returns what a tool gets as ctx.caller. Most principals keep calling from one address, so
// the last encoding is kept.
func (p *Principal) identityAt(address string) string {
	if last := p.lastIdentity.Load(); last != nil && last.address == address {
		return last.text
	}
	c := identity.Caller{Kind: identity.Token, Name: p.Name, Role: string(p.Role)}
	switch {
	case p.subject != nil:
		c = p.subject.Caller
	case p.Certificate:
		c.Kind = identity.Certificate
	}
	c.Address = address
	encoded := &encodedIdentity{address: address, text: c.Encode()}
	p.lastIdentity.Store(encoded)
	return encoded.text
}
