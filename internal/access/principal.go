package access

import (
	"cmp"
	"context"
	"math"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/conceal"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/quota"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Role is what a token allows.
type Role string

// The roles. Operate includes Read and Call, and Admin all others.
const (
	Any     Role = "any" // no token has this role; a route that is open to every token asks for it
	Read    Role = "read"
	Call    Role = "call"
	Operate Role = "operate"
	Admin   Role = "admin"
)

// Roles lists the roles that a token can have.
func Roles() []string { return []string{string(Read), string(Call), string(Operate), string(Admin)} }

// The limits of a token that sets no limits of its own.
const (
	DefaultMaxBody     = 16 << 20
	DefaultMaxRequests = 256
)

// kind says how a principal has proven who it is.
type kind uint8

const (
	bearer  kind = iota // a token, a JWT, a browser's login or a certificate at the port of http_listen
	client              // a client's certificate at the cluster's port
	trusted             // see Trusted
)

// Principal is a caller that has proven who it is. A nil Principal has no rights.
type Principal struct {
	Token

	kind        kind
	certificate *Certificate // nil: it has shown none at the cluster's port
	roster      Roster       // set with certificate

	limiter *rate.Limiter // nil: no limit
	running atomic.Int64
	revoked atomic.Bool
	// suspended is set while the token's file can't be read. The principal stays valid meanwhile.
	suspended    atomic.Bool
	subject      *quota.Subject // nil: the principal isn't a JWT's
	retiresAt    atomic.Int64   // in nanoseconds since 1970; zero: its secret isn't the former one of a rotated token
	lastIdentity atomic.Pointer[encodedIdentity]
}

// NewPrincipal makes a principal with the rights of a token.
func NewPrincipal(t Token) *Principal {
	t.MaxBody = cmp.Or(t.MaxBody, DefaultMaxBody)
	t.MaxRequests = cmp.Or(t.MaxRequests, DefaultMaxRequests)
	p := &Principal{Token: t}
	if t.Rate > 0 {
		p.limiter = rate.NewLimiter(rate.Limit(t.Rate), int(math.Ceil(t.Rate)))
	}
	return p
}

// NewSubject makes the principal of a verified JWT, with the rights of t.
func NewSubject(t Token, s quota.Subject) *Principal {
	p := NewPrincipal(t)
	p.subject = &s
	return p
}

// Trusted makes a principal that may do everything: the host itself and its workers, the program that embeds it, a user of
// its Unix sockets, another node, and any client of a port that the knob cluster_insecure has opened.
func Trusted() *Principal {
	p := NewPrincipal(Token{Role: Admin})
	p.kind = trusted
	return p
}

// IsBearer reports whether the principal has come by the port of http_listen.
func (p *Principal) IsBearer() bool { return p != nil && p.kind == bearer }

// IsClient reports whether the principal has a client's certificate of the cluster, and not an operator's.
func (p *Principal) IsClient() bool { return p != nil && p.kind == client }

// Owner returns the name to which a bearer's jobs and tasks belong. It's empty for other principals, whose jobs have no owner.
func (p *Principal) Owner() string {
	if !p.IsBearer() {
		return ""
	}
	return p.Name
}

func errNoPrincipal() error {
	return errdefs.New(errdefs.PermissionDenied, "the request has no identity, and so no rights")
}

type principalKey struct{}

// With returns a context that carries the principal p.
func With(ctx context.Context, p *Principal) context.Context {
	return context.WithValue(ctx, principalKey{}, p)
}

// Of returns the principal that [With] has put into a context, or nil.
func Of(ctx context.Context) *Principal {
	p, _ := ctx.Value(principalKey{}).(*Principal)
	return p
}

// Valid fails once the token or the certificate has expired or was revoked.
func (p *Principal) Valid() error {
	switch {
	case p == nil:
		return errNoPrincipal()
	case p.certificate != nil:
		return p.checkCertificate()
	case p.Suspended:
		e := errdefs.New(errdefs.Unauthenticated, "the token comes from a restored backup, and is suspended")
		e.Hint = "an operator accepts it again by `snakepit token confirm " + p.Name + "`"
		return e
	case p.retiresAt.Load() != 0 && time.Now().UnixNano() >= p.retiresAt.Load():
		return Unauthenticated("the token was rotated, and this is its former secret")
	case p.revoked.Load():
		return Unauthenticated("the token was revoked")
	case p.subject != nil && p.subject.Withdrawn.Load():
		return Unauthenticated("the issuer has withdrawn the key of the JWT")
	case !p.Expires.IsZero() && time.Now().After(p.Expires):
		return Unauthenticated("the token expired at " + p.Expires.UTC().Format(time.RFC3339))
	}
	return nil
}

// Unauthenticated returns the error for a request without a valid token.
func Unauthenticated(why string) error {
	e := errdefs.New(errdefs.Unauthenticated, "%s", why)
	e.Hint = "`snakepit token create` makes a token; send it in the header Authorization: Bearer TOKEN"
	return e
}

func (p *Principal) refuseSuspended() error {
	if !p.suspended.Load() {
		return nil
	}
	e := errdefs.New(errdefs.HostUnreachable, "the host can't read the file of token %s just now", p.Name)
	e.Hint, e.RetryAfter = "try again; the host's log has the cause", time.Second
	return e
}

// Enter counts a request until Leave. It fails with rate_limited, and with host_unreachable while the
// token's file can't be read.
func (p *Principal) Enter() error {
	if p.subject != nil {
		return p.subject.Quota.Enter(p.Name)
	}
	if err := p.refuseSuspended(); err != nil {
		return err
	}
	if p.limiter != nil && !p.limiter.Allow() {
		e := errdefs.New(errdefs.RateLimited, "token %s may make %g requests a second", p.Name, p.Rate)
		e.RetryAfter = time.Duration(float64(time.Second) / p.Rate)
		return e
	}
	if p.running.Add(1) > p.MaxRequests {
		p.Leave()
		return errdefs.New(errdefs.RateLimited, "token %s may have %d requests at once", p.Name, p.MaxRequests)
	}
	return nil
}

// Leave ends a request.
func (p *Principal) Leave() {
	if p.subject != nil {
		p.subject.Quota.Leave(p.Name)
		return
	}
	p.running.Add(-1)
}

// Has reports whether the principal's role includes the given role.
func (p *Principal) Has(role Role) bool {
	switch {
	case p == nil:
		return false
	case role == Any, p.Role == Admin:
		return true
	case p.kind == client:
		return role == Read || role == Call
	case p.Role == Operate:
		return role != Admin
	case role == Read && p.subject != nil:
		return p.subject.Reads
	}
	return p.Role == role
}

// Require fails with permission_denied unless the principal has the role.
func (p *Principal) Require(role Role) error {
	switch {
	case p.Has(role):
		return nil
	case p == nil:
		return errNoPrincipal()
	}
	return errdefs.New(errdefs.PermissionDenied, "token %s has the role %s, and this needs %s", p.Name, p.Role, role)
}

// HasPool reports whether the principal may use a pool. The empty name stands for host tools, and
// for requests that concern all pools. A token that is narrowed to pools may use neither.
// The status and the plain lists of workers and sessions still show such a token every pool, if it has the role
// operate.
func (p *Principal) HasPool(pool string) bool {
	return p != nil && (len(p.Pools) == 0 || slices.Contains(p.Pools, pool))
}

// Sees reports whether the principal may know of a tool.
func (p *Principal) Sees(t driver.OfferedTool) bool {
	return p.HasPool(t.Pool) && Matches(p.Tools, t.Name)
}

// Matches reports whether one of the patterns fits a name. In a pattern, * stands for any text. An
// empty list of patterns fits every name.
func Matches(patterns []string, name string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(pattern string) bool {
		ok, _ := path.Match(pattern, name) // a wrong pattern fits nothing
		return ok
	})
}

// Own returns the name under which the host knows a session or call id of the principal: the token's
// name is put in front. An operator of all pools gets no prefix, and so can name other callers' ids.
// A JWT always gets its prefix, so that its subject shares nothing, whichever role it has today.
// Only a bearer has a prefix; see also [Principal.CheckReach].
func (p *Principal) Own(id string) string {
	if p == nil {
		return "(nobody)/" + id
	}
	operatesAllPools := p.Has(Operate) && p.HasPool("")
	if id == "" || p.kind != bearer || (operatesAllPools && p.subject == nil) {
		return id
	}
	return p.Name + "/" + id
}

// Prefix is what [Principal.Own] puts before an id.
func (p *Principal) Prefix() string {
	const anyID = "x"
	return strings.TrimSuffix(p.Own(anyID), anyID)
}

// Admit refuses a call that the principal may not make. Otherwise it rewrites a bearer's request, so that it
// names only the principal's own sessions and ids, and gets results in the declared form. The function tools lists a pool's tools.
func (p *Principal) Admit(r *driver.Request, tools func(pool string) []driver.OfferedTool) error {
	return p.admit(r, "", tools)
}

func (p *Principal) admit(r *driver.Request, address string, tools func(pool string) []driver.OfferedTool) error {
	switch {
	case p == nil:
		return errNoPrincipal()
	case p.kind == trusted:
		return nil
	case toolhints.IsRelay(r.Tool):
		return errdefs.New(errdefs.PermissionDenied, "only workers may call the tool by which they reach MCP's clients")
	case p.kind == client:
		return p.CheckReach(string(r.Session), r.CallID)
	}
	r.Caller, r.Declared = p.Name, true
	r.Identity = p.identityAt(address)
	r.Session = driver.SessionID(p.Own(string(r.Session)))
	r.CallID = p.Own(r.CallID)
	if r.Pool == "" && len(p.Pools) > 0 {
		r.Pool = p.poolOf(cmp.Or(r.ResumedTool, r.Tool), tools)
	}
	mayRun := calls.OpOf(r).MayRun() && r.Tool != jobwire.Tool // A job's own tool is admitted when the job is submitted.
	if mayRun && (!p.HasPool(r.Pool) || !Matches(p.Tools, r.Tool)) {
		return errdefs.New(errdefs.PermissionDenied, "token %s is narrowed to other pools or tools", p.Name)
	}
	return p.Require(Call)
}

// poolOf returns the first of the principal's pools that has a tool. If no pool has it, the last pool
// is returned, and the engine reports the unknown tool.
func (p *Principal) poolOf(tool string, tools func(pool string) []driver.OfferedTool) string {
	last := len(p.Pools) - 1
	for _, pool := range p.Pools[:last] {
		if slices.ContainsFunc(tools(pool), func(t driver.OfferedTool) bool { return t.Name == tool }) {
			return pool
		}
	}
	return p.Pools[last]
}

// ReadsTexts reports whether the principal gets the texts of exceptions. A client's certificate is for the owner's own programs.
func (p *Principal) ReadsTexts() bool { return p.Has(Operate) || p.IsClient() }

// Redact removes from an error what only operators may read: code, a worker's log, and the text of an
// unexpected exception. That text goes to the [conceal.Log] of ctx.
func (p *Principal) Redact(ctx context.Context, err error) error {
	if err == nil || p.ReadsTexts() {
		return err
	}
	e := conceal.Of(ctx).Error(err)
	if e.Reason == errdefs.ToolNotFound && (p == nil || len(p.Pools)+len(p.Tools) > 0) {
		e.Hint = "" // it names other tools
	}
	return e
}
