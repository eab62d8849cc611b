package rpc

import (
	"context"
	"path"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/doors/policy"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// policyOf returns the policy of a method. It refuses a method of Snakepit's that has none, whoever asks.
func policyOf(method string) (*policy.Policy, error) {
	if op := policy.Of(method); op != nil {
		return op, nil
	}
	if !strings.HasPrefix(method, "/snakepit.") {
		return policy.OfForeignMethod(), nil
	}
	e := errdefs.New(errdefs.Unimplemented, "%s has no policy, so this host doesn't run it", method)
	e.Hint = "add `option (policy)` to the method in its .proto file, and run `make generate`"
	return nil, e
}

// checkPermission refuses a method that the request's principal may not use.
func checkPermission(ctx context.Context, method string) error {
	p := access.Of(ctx)
	if err := p.Valid(); err != nil {
		return err
	}
	if !p.IsClient() {
		return p.Require(RoleOf(method))
	}
	if policy.Of(method).GetForCallers() {
		return nil
	}
	e := errdefs.New(errdefs.PermissionDenied, "this client's certificate is a caller's, and %s is for operators", path.Base(method))
	e.Hint = "`snakepit cluster init-tls --operator NAME`, where the authority's key is, makes an operator's certificate; one of your own authority needs the URI snakepit-role:operator"
	return e
}
