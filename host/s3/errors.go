package s3

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/snakepit-go/snakepit/internal/bucket"
	"github.com/snakepit-go/snakepit/internal/safetext"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	keyHint     = "check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or the profile or role"
	permissions = ", which must be allowed to list, get, put and delete objects"
	// writing is the action of Put.
	writing = "write to"
)

var errTooSlow = errors.New("the store is too slow, or doesn't answer")

var httpScheme = regexp.MustCompile(`(?i)^https?://`)

// explain makes an error that may be logged. It leaves out the store's own message, which may quote the key.
func (s *store) explain(ctx context.Context, action string, err error) error {
	if err == nil {
		return nil
	}
	if own, ok := errors.AsType[*errdefs.Error](err); ok {
		return own
	}
	if endpoint := s.client.Options().BaseEndpoint; endpoint != nil && !httpScheme.MatchString(*endpoint) {
		e := errdefs.New(errdefs.InvalidConfig, "%s %s: the store's address doesn't begin with http:// or https://", action, s.at)
		e.Hint = "give AWS_ENDPOINT_URL a whole URL, such as http://localhost:9000"
		return e
	}
	if status := statusOf(err); status >= http.StatusMultipleChoices {
		reason, hint := s.meaningOf(action, err)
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

// meaningOf says who is at fault for an answer of the store, and what to do.
func (s *store) meaningOf(action string, err error) (_ errdefs.Reason, hint string) {
	status, code, region := statusOf(err), codeOf(err), regionIn(err)
	switch {
	case region != "" && s.hasEndpoint:
		return errdefs.InvalidConfig, "the bucket is in another region: set AWS_REGION=" + region + ", and AWS_ENDPOINT_URL to that region's address"
	case region != "":
		return errdefs.InvalidConfig, "the bucket is in another region: set AWS_REGION=" + region
	case expiredCodes.MatchString(code):
		return errdefs.InvalidConfig, "the key has expired, and its source gives no newer one: renew AWS_SESSION_TOKEN with its key, or the profile or role"
	case pathStyleCodes.MatchString(code):
		return errdefs.InvalidConfig, "the store wants the bucket in its host name: set backup_addressing=virtual"
	case action == writing && s.options.Encryption != "" && refusesEncryption(status, code):
		return errdefs.InvalidConfig, "the store refuses backup_encryption: " + s.options.Encryption +
			". Remove that knob and backup_kms_key, or give the store a key service with that key"
	case status == http.StatusForbidden && action == writing && code == "AccessDenied":
		return errdefs.InvalidConfig, keyHint + permissions + "; the bucket's policy may also demand or forbid a backup_encryption"
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return errdefs.InvalidConfig, keyHint + permissions
	case status == http.StatusNotFound:
		return errdefs.NotFound, "check that the bucket exists, and try again; some stores need backup_addressing=virtual"
	case status == http.StatusNotImplemented || (status < http.StatusInternalServerError && status != http.StatusTooManyRequests):
		return errdefs.InvalidConfig, "check the key, AWS_REGION, AWS_ENDPOINT_URL, backup_addressing and backup_encryption"
	}
	return errdefs.Internal, "try again when the store works"
}

// pathStyleCodes come from stores that take a bucket only in their host name.
var pathStyleCodes = regexp.MustCompile(`^(PathStyleRequestNotAllowed|PathStyleDomainForbidden|SecondLevelDomainForbidden|VirtualHostDomainRequired)$`)

var encryptionCode = regexp.MustCompile(`(?i)^kms|encryption|^Invalid(Argument|Request)$`)

// refusesEncryption judges the answer to a write that has asked for encryption.
func refusesEncryption(status int, code string) bool {
	return status == http.StatusNotImplemented || (status < http.StatusInternalServerError && encryptionCode.MatchString(code))
}

// otherRegionCodes come with the status 400 for a request that is signed for the wrong region.
var otherRegionCodes = regexp.MustCompile(`^(AuthorizationHeaderMalformed|IllegalLocationConstraintException|InvalidRegion|InvalidRegionName)$`)

var plainRegion = regexp.MustCompile(`^[A-Za-z0-9-]{1,63}$`)

// regionIn returns the region that the store wants in place of the request's; empty: err has another cause. Stores
// name their region in other answers too.
func regionIn(err error) string {
	r, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok || (statusOf(err)/100 != 3 && !otherRegionCodes.MatchString(codeOf(err))) {
		return ""
	}
	return plainRegion.FindString(r.Response.Header.Get(regionHeader))
}

// statusOf returns the HTTP status of the store's answer; 0: there was none.
func statusOf(err error) int {
	if r, ok := errors.AsType[*smithyhttp.ResponseError](err); ok {
		return r.HTTPStatusCode()
	}
	return 0
}

var plainCode = regexp.MustCompile(`^[A-Za-z0-9.:]{1,64}$`)

// codeOf returns a code such as AccessDenied; empty: the error has none.
func codeOf(err error) string {
	if e, ok := errors.AsType[smithy.APIError](err); ok {
		return plainCode.FindString(e.ErrorCode())
	}
	return ""
}
