package link

import (
	"crypto/x509"
	"net/url"
)

// Role is what a client's certificate allows in the API. It's a URI of its own among the
// alternative names, snakepit-role:caller or snakepit-role:operator, which nodes of earlier
// versions ignore.
type Role uint8

// The roles. A certificate without a role, as an outside authority may sign it, is a caller's.
const (
	NoRole       Role = iota
	RoleCaller        // may call tools and use sessions
	RoleOperator      // may also change the host and its cluster
)

const roleScheme = "snakepit-role"

// String is the role's name in certificates and messages.
func (r Role) String() string {
	switch r {
	case RoleCaller:
		return "caller"
	case RoleOperator:
		return "operator"
	case NoRole:
	}
	return "none"
}

func (r Role) uri() *url.URL { return &url.URL{Scheme: roleScheme, Opaque: r.String()} }

// roleFromCertificate reads the role of a client. A certificate with an unknown role, or with
// several roles, gets RoleCaller.
func roleFromCertificate(c *x509.Certificate) Role {
	role := NoRole
	for _, u := range c.URIs {
		switch {
		case u.Scheme != roleScheme:
		case role == NoRole && u.Opaque == RoleOperator.String():
			role = RoleOperator
		default:
			role = RoleCaller
		}
	}
	return role
}

// MayOperate reports whether a peer may change the host and its cluster. Without TLS every
// peer may.
func (w Who) MayOperate() bool { return w.Kind != Client || w.Role == RoleOperator }
