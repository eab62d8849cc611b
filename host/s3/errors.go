package s3

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/snakepit-go/snakepit/internal/bucket"
	"github.com/snakepit-go/snakepit/internal/safetext"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const keyHint = "check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the profile or role"

var errTooSlow = errors.New("the store is too slow, or doesn't answer")

// explain makes an error that may be logged. It leaves out the store's own message, which may quote the key.
func (s *store) explain(ctx context.Context, action string, err error) error {
	if err == nil {
		return nil
	}
	if own, ok := errors.AsType[*errdefs.Error](err); ok {
		return own
	}
	if r, ok := errors.AsType[*smithyhttp.ResponseError](err); ok && r.HTTPStatusCode() >= http.StatusMultipleChoices {
		status := r.HTTPStatusCode()
		reason, hint := meaningOf(status)
		e := errdefs.New(reason, "%s %s: the store answers %d %s", action, s.at, status, cmp.Or(codeOf(err), http.StatusText(status)))
		e.Hint = hint
		if codeOf(err) == "InvalidObjectState" {
			e.Message, e.Hint = e.Message+", since it has archived the object", bucket.ArchivedHint
			return e.Because(bucket.ErrArchived)
		}
		return e
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	if errors.Is(context.Cause(ctx), errTooSlow) {
		err = errTooSlow
	} else if ctx.Err() != nil {
		return errdefs.Ended(ctx, "while it waited for the store")
	}
	e := errdefs.New(errdefs.Internal, "%s %s: %s", action, s.at, safetext.HideCredentials(err.Error()))
	e.Hint = "check AWS_ENDPOINT_URL, the store, and the network to it"
	return e
}

func meaningOf(status int) (_ errdefs.Reason, hint string) {
	switch {
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return errdefs.InvalidConfig, keyHint + ", which must be allowed to list, get, put and delete objects"
	case status == http.StatusNotFound:
		return errdefs.NotFound, "check that the bucket exists, and try again"
	case status < http.StatusInternalServerError && status != http.StatusTooManyRequests:
		return errdefs.InvalidConfig, "check the key, AWS_REGION, AWS_ENDPOINT_URL and backup_encryption"
	}
	return errdefs.Internal, "try again when the store works"
}

var plainCode = regexp.MustCompile(`^[A-Za-z0-9.]{1,64}$`)

// codeOf returns a code such as AccessDenied; empty: the error has none.
func codeOf(err error) string {
	if e, ok := errors.AsType[smithy.APIError](err); ok {
		return plainCode.FindString(e.ErrorCode())
	}
	return ""
}

// quietCredentials hides the errors of a provider, which may quote the output of a credential_process.
type quietCredentials struct{ provider aws.CredentialsProvider }

// Retrieve implements aws.CredentialsProvider.
func (q quietCredentials) Retrieve(ctx context.Context) (aws.Credentials, error) {
	key, err := q.provider.Retrieve(ctx)
	if err == nil || ctx.Err() != nil {
		return key, ctx.Err()
	}
	e := errdefs.New(errdefs.InvalidConfig, "there is no key for the store: %s", cmp.Or(codeOf(err), "the AWS SDK has found none"))
	e.Hint = keyHint
	return key, e
}
