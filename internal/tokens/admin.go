package tokens

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/snakepit-go/snakepit/internal/access"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Admin is what the token commands work on: a running host, or its data directory.
type Admin interface {
	// Create makes a token.
	Create(ctx context.Context, t New) (Outcome, error)
	// Rotate gives a token a new secret.
	Rotate(ctx context.Context, r Rotation) (Outcome, error)
	// Confirm accepts suspended tokens again. Confirming a token again does no harm.
	Confirm(ctx context.Context, names []string) error
	// Revoke ends every token that has a name now, on all nodes.
	Revoke(ctx context.Context, name string) (Outcome, error)
	// Import moves token files into the registry. Importing a token again does no harm.
	Import(ctx context.Context, names []string) error
	// List returns the tokens, sorted by name. If files are wrong, it returns their errors too.
	List(ctx context.Context) ([]Listed, error)
}

// DefaultOverlap is how long a rotated token's former secret stays valid, unless the request says otherwise.
const DefaultOverlap = 24 * time.Hour

// New has the name, rights and limits of a new token.
type New struct {
	access.Token

	Inherits bool // the token may get the sessions, jobs and results that its name has already
}

// Outcome says how far a change has come.
type Outcome struct {
	Secret  string // of a new token
	Shared  bool   // the change holds on all nodes
	Warning string // why the change doesn't hold on other nodes; empty: it does, or there are none
}

// Listed is a token that a node knows.
type Listed struct {
	access.Token

	Shared bool `json:"shared,omitempty" doc:"it belongs to the cluster; absent: it's a file of this node"`
}

// Remote is the [Admin] of a host in another process.
type Remote struct{ API snakepitv1.AccessClient }

// Create implements [Admin].
func (r Remote) Create(ctx context.Context, t New) (Outcome, error) {
	got, err := r.API.CreateAccessToken(ctx, &snakepitv1.CreateAccessTokenRequest{Token: toWire(Listed{Token: t.Token}), Inherit: t.Inherits})
	return Outcome{Secret: got.GetSecret(), Shared: got.GetShared(), Warning: got.GetWarning()}, err
}

// Rotate implements [Admin].
func (r Remote) Rotate(ctx context.Context, asked Rotation) (Outcome, error) {
	request := &snakepitv1.RotateAccessTokenRequest{Name: asked.Name, Overlap: durationpb.New(asked.Overlap), Expires: timeToWire(asked.Expires)}
	got, err := r.API.RotateAccessToken(ctx, request)
	return Outcome{Secret: got.GetSecret(), Shared: got.GetShared(), Warning: got.GetWarning()}, err
}

// Confirm implements [Admin].
func (r Remote) Confirm(ctx context.Context, names []string) error {
	for some := range slices.Chunk(names, maxNames) {
		if _, err := r.API.ConfirmAccessTokens(ctx, &snakepitv1.ConfirmAccessTokensRequest{Names: some}); err != nil {
			return err
		}
	}
	return nil
}

// Revoke implements [Admin].
func (r Remote) Revoke(ctx context.Context, name string) (Outcome, error) {
	got, err := r.API.RevokeAccessToken(ctx, &snakepitv1.RevokeAccessTokenRequest{Name: name})
	return Outcome{Shared: got.GetShared(), Warning: got.GetWarning()}, err
}

// Import implements [Admin].
func (r Remote) Import(ctx context.Context, names []string) error {
	for some := range slices.Chunk(names, maxNames) {
		if _, err := r.API.ImportAccessTokens(ctx, &snakepitv1.ImportAccessTokensRequest{Names: some}); err != nil {
			return err
		}
	}
	return nil
}

// List implements [Admin]. The list is nil only if the host has given none.
func (r Remote) List(ctx context.Context) (all []Listed, err error) {
	got, err := r.API.ListAccessTokens(ctx, &snakepitv1.ListAccessTokensRequest{})
	if err != nil {
		return nil, err
	}
	all = []Listed{}
	if got.GetFault() != "" {
		err = errors.New(got.GetFault())
	}
	for _, w := range got.GetTokens() {
		t, wrong := fromWire(w)
		if wrong != nil {
			return nil, wrong
		}
		all = append(all, t)
	}
	return all, err
}
