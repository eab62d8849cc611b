package s3

import (
	"cmp"
	"context"
	"net/http"
	"regexp"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// expiredCodes say that a temporary key has expired.
var expiredCodes = regexp.MustCompile(`^(ExpiredToken|ExpiredTokenException|TokenRefreshRequired)$`)

// unknownKeyCodes come from a store that has forgotten an expired key, or never knew the key.
var unknownKeyCodes = regexp.MustCompile(`^(InvalidAccessKeyId|InvalidToken|InvalidTokenId)$`)

// credentials hides the errors of a provider, which may quote the output of a credential_process.
type credentials struct {
	provider    aws.CredentialsProvider
	isTemporary atomic.Bool // of the latest key
}

// Retrieve implements aws.CredentialsProvider.
func (c *credentials) Retrieve(ctx context.Context) (aws.Credentials, error) {
	key, err := c.provider.Retrieve(ctx)
	if err == nil || ctx.Err() != nil {
		c.isTemporary.Store(key.CanExpire || key.SessionToken != "")
		return key, ctx.Err()
	}
	e := errdefs.New(errdefs.InvalidConfig, "there is no key for the store: %s", cmp.Or(codeOf(err), "the AWS SDK has found none"))
	e.Hint = keyHint + "; a role at another store than Amazon's needs AWS_ENDPOINT_URL_STS"
	if isUnanswered(err) || statusOf(err) >= http.StatusInternalServerError {
		return key, issuerDownError{e}
	}
	return key, e
}

// issuerDownError says that the service which gives a role its key is out of order. A store may be that service itself.
type issuerDownError struct{ error }

func (e issuerDownError) Unwrap() error { return e.error }

// discardIfRefused reports whether err refuses a temporary key. The next Retrieve then fetches a new key.
// The SDK by itself renews only after some of these codes, and only for some providers.
func (c *credentials) discardIfRefused(err error) bool {
	cache, isCached := c.provider.(*aws.CredentialsCache)
	code := codeOf(err)
	isRefused := expiredCodes.MatchString(code) || unknownKeyCodes.MatchString(code)
	if !isCached || !isRefused || !c.isTemporary.Load() {
		return false
	}
	cache.Invalidate()
	return true
}
