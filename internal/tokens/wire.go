package tokens

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// maxNames is how many tokens one request imports or confirms, so that the audit log can name them all.
const maxNames = 100

// Server serves a [Set] as snakepit.v1.Access.
type Server struct {
	snakepitv1.UnimplementedAccessServer

	Admin *Set
	// PageURL makes a link that signs a browser in. It returns "" for a host without an HTTP port.
	PageURL func() string
}

// CreateSignInLink implements snakepitv1.AccessServer.
func (s Server) CreateSignInLink(context.Context, *snakepitv1.CreateSignInLinkRequest) (*snakepitv1.CreateSignInLinkResponse, error) {
	link := s.PageURL()
	if link == "" {
		e := errdefs.New(errdefs.InvalidConfig, "this host has no web page")
		e.Hint = "start it with the knob http_listen"
		return nil, e
	}
	return &snakepitv1.CreateSignInLinkResponse{Url: link}, nil
}

// CreateAccessToken implements snakepitv1.AccessServer.
func (s Server) CreateAccessToken(ctx context.Context, r *snakepitv1.CreateAccessTokenRequest) (*snakepitv1.CreateAccessTokenResponse, error) {
	t, err := fromWire(r.GetToken())
	if err != nil {
		return nil, err
	}
	out, err := s.Admin.Create(ctx, New{Token: t.Token, Inherits: r.GetInherit()})
	return &snakepitv1.CreateAccessTokenResponse{Secret: out.Secret, Shared: out.Shared, Warning: out.Warning}, withText(err)
}

// RotateAccessToken implements snakepitv1.AccessServer.
func (s Server) RotateAccessToken(ctx context.Context, r *snakepitv1.RotateAccessTokenRequest) (*snakepitv1.RotateAccessTokenResponse, error) {
	expires, err := timeFromWire(r.GetExpires())
	if err != nil {
		return nil, err
	}
	asked := Rotation{Name: r.GetName(), Overlap: DefaultOverlap, Expires: expires}
	if r.GetOverlap() != nil {
		asked.Overlap = r.GetOverlap().AsDuration()
	}
	out, err := s.Admin.Rotate(ctx, asked)
	return &snakepitv1.RotateAccessTokenResponse{Secret: out.Secret, Shared: out.Shared, Warning: out.Warning}, withText(err)
}

// ConfirmAccessTokens implements snakepitv1.AccessServer.
func (s Server) ConfirmAccessTokens(ctx context.Context, r *snakepitv1.ConfirmAccessTokensRequest) (*snakepitv1.ConfirmAccessTokensResponse, error) {
	if len(r.GetNames()) > maxNames {
		return nil, errdefs.New(errdefs.InvalidArguments, "one request confirms at most %d tokens", maxNames)
	}
	return &snakepitv1.ConfirmAccessTokensResponse{}, withText(s.Admin.Confirm(ctx, r.GetNames()))
}

// RevokeAccessToken implements snakepitv1.AccessServer.
func (s Server) RevokeAccessToken(ctx context.Context, r *snakepitv1.RevokeAccessTokenRequest) (*snakepitv1.RevokeAccessTokenResponse, error) {
	out, err := s.Admin.Revoke(ctx, r.GetName())
	return &snakepitv1.RevokeAccessTokenResponse{Shared: out.Shared, Warning: out.Warning}, withText(err)
}

// ImportAccessTokens implements snakepitv1.AccessServer.
func (s Server) ImportAccessTokens(ctx context.Context, r *snakepitv1.ImportAccessTokensRequest) (*snakepitv1.ImportAccessTokensResponse, error) {
	if len(r.GetNames()) > maxNames {
		return nil, errdefs.New(errdefs.InvalidArguments, "one request imports at most %d tokens", maxNames)
	}
	return &snakepitv1.ImportAccessTokensResponse{}, withText(s.Admin.Import(ctx, r.GetNames()))
}

// ListAccessTokens implements snakepitv1.AccessServer.
func (s Server) ListAccessTokens(ctx context.Context, _ *snakepitv1.ListAccessTokensRequest) (*snakepitv1.ListAccessTokensResponse, error) {
	all, err := s.Admin.List(ctx)
	out := &snakepitv1.ListAccessTokensResponse{}
	if err != nil {
		out.Fault = strings.ToValidUTF8(err.Error(), "?")
	}
	for _, t := range all {
		out.Tokens = append(out.Tokens, toWire(t))
	}
	return out, nil
}

// withText keeps the text of a file's error, which the API would otherwise hide from the admin.
func withText(err error) error {
	if err != nil && errdefs.ReasonOf(err) == "" {
		return errdefs.New(errdefs.Internal, "%v", err)
	}
	return err
}

func toWire(t Listed) *snakepitv1.AccessToken {
	return &snakepitv1.AccessToken{
		Name: t.Name, Role: string(t.Role), Pools: t.Pools, Tools: t.Tools, Rate: t.Rate, MaxBody: t.MaxBody,
		MaxRequests: t.MaxRequests, Certificate: t.Certificate, Sha256: t.Hash, Shared: t.Shared, Expires: timeToWire(t.Expires),
		Suspended: t.Suspended, FormerSha256: t.Former.Hash, FormerExpires: timeToWire(t.Former.Until),
	}
}

func timeToWire(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(time.RFC3339Nano)
}

func timeFromWire(text string) (t time.Time, _ error) {
	if text != "" && t.UnmarshalText([]byte(text)) != nil {
		return t, errdefs.New(errdefs.InvalidArguments, "expires isn't a time such as 2030-01-31T12:00:00Z")
	}
	return t, nil
}

func fromWire(w *snakepitv1.AccessToken) (Listed, error) {
	expires, err := timeFromWire(w.GetExpires())
	until, formerErr := timeFromWire(w.GetFormerExpires())
	t := access.Token{
		Name: w.GetName(), Role: access.Role(w.GetRole()), Pools: w.GetPools(), Tools: w.GetTools(), Rate: w.GetRate(),
		MaxBody: w.GetMaxBody(), MaxRequests: w.GetMaxRequests(), Certificate: w.GetCertificate(), Hash: w.GetSha256(),
		Expires: expires, Suspended: w.GetSuspended(), Former: access.FormerSecret{Hash: w.GetFormerSha256(), Until: until},
	}
	return Listed{Token: t, Shared: w.GetShared()}, cmp.Or(err, formerErr)
}
