package errdefs

import (
	"maps"
	"regexp"
	"slices"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The bounds of a Response on the wire.
const (
	maxHeaders      = 16
	maxResponseText = 16 << 10
)

// These headers only inform a client. Others could set cookies, redirect, or give orders to a proxy.
// The Python SDK has the same patterns, to tell a tool's author what is dropped.
var (
	safeHeaderName  = regexp.MustCompile(`^(?i:retry-after|www-authenticate|allow|(?:ratelimit|x-ratelimit|x-error)(?:-[a-z0-9-]{1,40})?)$`)
	safeHeaderValue = regexp.MustCompile(`^[ -~]{1,512}$`)
)

// Response is how a tool wants its error to be answered over HTTP.
type Response struct {
	Status  int               // 400 to 599; any other value stands for the reason's status
	Headers map[string]string // see [Response.SafeHeaders]
	Detail  string            // empty: the error's message
	Data    string            // a JSON value of at most 16 KiB for the client's program; may be empty
}

// HasStatus reports whether the tool has chosen a status. r may be nil.
func (r *Response) HasStatus() bool { return r != nil && r.Status >= 400 && r.Status <= 599 }

// SafeHeaders returns at most 16 headers that a tool may set: Retry-After, WWW-Authenticate, Allow, and
// the families RateLimit, X-RateLimit and X-Error. A value is up to 512 characters of printable ASCII.
// r may be nil.
func (r *Response) SafeHeaders() map[string]string {
	if r == nil || len(r.Headers) == 0 {
		return nil
	}
	safe := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(r.Headers)) {
		if len(safe) < maxHeaders && safeHeaderName.MatchString(name) && safeHeaderValue.MatchString(r.Headers[name]) {
			safe[name] = r.Headers[name]
		}
	}
	return safe
}

func (r *Response) toProto() *snakepitv1.ErrorResponse {
	if r == nil {
		return nil
	}
	out := &snakepitv1.ErrorResponse{Headers: r.SafeHeaders(), Detail: r.Detail, Data: r.Data}
	if r.HasStatus() {
		out.Status = uint32(r.Status) //nolint:gosec // it's 400 to 599
	}
	return out
}

func responseOf(in *snakepitv1.ErrorResponse) *Response {
	if in == nil {
		return nil
	}
	r := &Response{Status: int(in.GetStatus()), Headers: in.GetHeaders(), Detail: cutEnd(in.GetDetail(), maxResponseText)}
	r.Headers = r.SafeHeaders()
	if len(in.GetData()) <= maxResponseText {
		r.Data = in.GetData()
	}
	return r
}
