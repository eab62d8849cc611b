package access

import (
	"path"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Certificate describes the certificate of a client or an operator at the cluster's port.
type Certificate struct {
	Name       string    `json:"name" doc:"the name of its client or operator"`
	Serial     string    `json:"serial" doc:"its serial number, in hexadecimal digits"`
	IsOperator bool      `json:"operator,omitempty" doc:"it allows everything; absent: it's a client's"`
	Offers     []string  `json:"offers,omitempty" doc:"the host tools that its client may offer; * is any text"`
	Issued     time.Time `json:"issued" doc:"when it was made"`
	Expires    time.Time `json:"expires" doc:"when it ends"`
}

// Roster is what a node knows of the cluster's other identities. Its methods don't block.
type Roster interface {
	// IsRevoked reports whether an operator has revoked a certificate.
	IsRevoked(c *Certificate) bool
	// HasOwner reports whether the id of a session, a call or a job begins with the prefix of a token or of a JWT's subject.
	HasOwner(id string) bool
}

// NewCertified makes the principal of a verified certificate. An operator may do everything. A client may call tools,
// read the status, and use the ids that have no owner.
func NewCertified(c Certificate, roster Roster) *Principal {
	p := &Principal{Token: Token{Name: c.Name, Role: Call}, kind: client, certificate: &c, roster: roster}
	if c.IsOperator {
		p.Role, p.kind = Admin, trusted
	}
	return p
}

func (p *Principal) checkCertificate() error {
	c := p.certificate
	var what string
	switch {
	case p.roster.IsRevoked(c):
		what = "was revoked"
	case time.Now().After(c.Expires):
		what = "expired at " + c.Expires.UTC().Format(time.RFC3339)
	default:
		return nil
	}
	e := errdefs.New(errdefs.Unauthenticated, "the certificate of %s with the serial number %s %s", names.Cut(c.Name), c.Serial, what)
	e.Hint = "`snakepit cluster init-tls`, where the authority's key is, makes a new certificate"
	return e
}

// Reaches reports whether the principal may name an id as it stands. A token's ids get their prefix from [Principal.Own].
func (p *Principal) Reaches(id string) bool {
	return p != nil && (p.kind != client || !p.roster.HasOwner(id))
}

// CheckReach fails with permission_denied unless the principal [Principal.Reaches] all ids.
func (p *Principal) CheckReach(ids ...string) error {
	if p == nil {
		return errNoPrincipal()
	}
	for _, id := range ids {
		if !p.Reaches(id) {
			return OutOfReach(id)
		}
	}
	return nil
}

// OutOfReach returns the error for a client that names something of a token or of a JWT's subject.
func OutOfReach(id string) error {
	e := errdefs.New(errdefs.PermissionDenied, "%q belongs to a token or to a JWT's subject, and a client's certificate can't use it; nothing has run", names.Cut(id))
	e.Hint = "use that token, or an id that doesn't begin with a token's name and a slash"
	return e
}

// CheckOffer fails with permission_denied unless the principal may offer a host tool.
func (p *Principal) CheckOffer(tool string) error {
	if !p.IsClient() {
		return p.Require(Admin)
	}
	fits := func(pattern string) bool {
		ok, _ := path.Match(pattern, tool) // a wrong pattern fits nothing
		return ok
	}
	if slices.ContainsFunc(p.certificate.Offers, fits) {
		return nil
	}
	e := errdefs.New(errdefs.PermissionDenied, "the certificate of client %s doesn't allow it to offer the host tool %s", p.Name, names.Cut(tool))
	e.Hint = "`snakepit cluster init-tls --client NAME --offer " + names.Cut(tool) + "` makes a certificate that does"
	return e
}
