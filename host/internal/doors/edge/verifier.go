package edge

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/go-jose/go-jose/v4"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/quota"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxRemembered is the length of all remembered JWTs together, at which they are all forgotten.
const maxRemembered = 4 << 20

// JWTConfig has the knobs that begin with jwt_.
type JWTConfig struct {
	Issuer      string
	Audiences   []string
	RoleClaims  []string
	Roles       map[string]string // from a claim's value to a role; empty: read and call stand for themselves
	DefaultRole string
	Scopes      []string // what clients are told to ask the issuer for
	Rate        float64
	MaxRequests int
	MaxBody     int64

	AudienceClaims []string // empty: aud
	// KeysURL or KeysFile has the issuer's JWKS. Without both, the issuer is asked where it is.
	KeysURL, KeysFile string
}

// Verifier checks the JWTs of one issuer.
type Verifier struct {
	cfg       JWTConfig
	quota     *quota.Table
	fetchKeys func(ctx context.Context, cfg JWTConfig) ([]json.RawMessage, error)

	keys    atomic.Pointer[keySet]
	missed  chan struct{} // holds a value when a JWT has fitted no key
	waiting atomic.Int64

	remembered     sync.Map // from a JWT's hash to its *access.Principal
	rememberedSize atomic.Int64
}

// NewVerifier makes a verifier, which has no keys before Run.
func NewVerifier(cfg JWTConfig) *Verifier {
	if len(cfg.Roles) == 0 { // An issuer's "admin" is rarely meant for this host, so wider roles must be mapped.
		cfg.Roles = map[string]string{"read": "read", "call": "call"}
	}
	if len(cfg.AudienceClaims) == 0 {
		cfg.AudienceClaims = []string{defaults.JWTAudienceClaim}
	}
	v := &Verifier{cfg: cfg, quota: quota.New(cfg.Rate, cfg.MaxRequests), fetchKeys: fetchKeys, missed: make(chan struct{}, 1)}
	v.keys.Store(&keySet{replaced: make(chan struct{})})
	return v
}

// IsJWT reports whether a bearer token has the shape of a JWT.
func IsJWT(secret string) bool {
	return strings.HasPrefix(secret, "e") && strings.Count(secret, ".") == 2
}

// Verify returns the principal of a JWT. It blocks for up to 4 s if no known key fits the signature.
func (v *Verifier) Verify(ctx context.Context, text string) (*access.Principal, error) {
	hash := sha256.Sum256([]byte(text))
	known, _ := v.remembered.Load(hash)
	if p, found := known.(*access.Principal); found && p.Valid() == nil {
		return p, nil
	}
	p, err := v.verifyAnew(ctx, text)
	if err != nil {
		return nil, err
	}
	if v.rememberedSize.Add(int64(len(text))) > maxRemembered {
		v.rememberedSize.Store(0)
		v.remembered.Clear()
	}
	v.remembered.Store(hash, p)
	return p, nil
}

func (v *Verifier) verifyAnew(ctx context.Context, text string) (*access.Principal, error) {
	signed, err := jose.ParseSignedCompact(text, []jose.SignatureAlgorithm{
		jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
	})
	if err != nil {
		return nil, v.refusal("is malformed, or isn't signed with RSA, ECDSA or Ed25519")
	}
	if signed.Signatures[0].Protected.ExtraHeaders["crit"] != nil {
		return nil, v.refusal("has the header crit, whose extensions this host doesn't know")
	}
	// The claims come first, so that a JWT which is of no use anyway never waits for the issuer.
	payload := signed.UnsafePayloadWithoutVerification()
	claims, err := v.checkClaims(payload)
	if err != nil {
		return nil, err
	}
	signer, err := v.findSigner(ctx, signed)
	if err != nil {
		return nil, err
	}
	roles, err := v.rolesOf(payload)
	if err != nil {
		return nil, err
	}
	rights := access.Token{
		Name: ownerOf(claims, payload), Role: roles[0], Expires: claims.Expiry.Time(),
		Rate: v.cfg.Rate, MaxRequests: int64(v.cfg.MaxRequests), MaxBody: v.cfg.MaxBody,
	}
	return access.NewSubject(rights, quota.Subject{
		Caller: identity.Caller{Kind: identity.JWT, Name: claims.Subject, Role: string(roles[0]), Issuer: claims.Issuer, Claims: payload},
		Reads:  slices.Contains(roles, access.Read), Quota: v.quota, Withdrawn: &signer.withdrawn,
	}), nil
}

func (v *Verifier) refusal(format string, args ...any) error {
	e := errdefs.New(errdefs.Unauthenticated, "the JWT "+format, args...)
	e.Hint = "get an access token from " + v.cfg.Issuer + " for the audience " + strings.Join(v.cfg.Audiences, " or ")
	return e
}

func (v *Verifier) unreachable() error {
	e := errdefs.New(errdefs.HostUnreachable, "the JWT can't be checked, because the host can't get the keys of the issuer %s just now", v.cfg.Issuer)
	e.Hint, e.RetryAfter = "try again; the host's log has the cause", fetchTimeout
	return e
}
