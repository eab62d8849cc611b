package web

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Problem is an error as RFC 9457 has it. It has no type, so the RFC wants the status's name as its title.
type Problem struct {
	Title      string                `json:"title"`
	Status     int                   `json:"status"`
	Detail     string                `json:"detail"`
	Reason     errdefs.Reason        `json:"reason"`
	Class      string                `json:"class"`
	MayHaveRun bool                  `json:"may_have_run"`
	Path       string                `json:"path,omitempty"`
	Errors     *[]errdefs.Fault      `json:"errors,omitempty"` // a pointer, like Data, so that the type stays comparable
	MoreErrors bool                  `json:"more_errors,omitempty"`
	Data       *json.RawMessage      `json:"data,omitempty"`
	Hint       string                `json:"hint,omitempty"`
	Where      *snakepitv1.Where     `json:"where,omitempty"`
	Exception  *snakepitv1.Exception `json:"exception,omitempty"`
	Diagnosis  *snakepitv1.Diagnosis `json:"diagnosis,omitempty"`
}

// statusError is the cause of an error that has a status of its own.
type statusError int

func (s statusError) Error() string { return http.StatusText(int(s)) }

// Refusal returns the error for a request that is wrong on the level of HTTP, with the status to send.
func Refusal(status int, format string, args ...any) *errdefs.Error {
	return errdefs.New(errdefs.InvalidArguments, format, args...).Because(statusError(status))
}

// ProblemOf describes an error.
func ProblemOf(err error) Problem {
	e, wire := errdefs.Of(err), errdefs.ToProto(err)
	code := statusOf(e)
	faults := errdefs.FaultsOf(e)
	p := Problem{
		Title: titleOf(code), Status: code, Detail: e.Message, Reason: e.Reason, Class: wire.GetClass(),
		MayHaveRun: e.MayHaveRun || e.Ran || e.Reason == errdefs.InvalidResult, MoreErrors: faults.More,
		Path: e.Path, Hint: e.Hint, Where: wire.GetWhere(), Exception: wire.GetException(), Diagnosis: wire.GetDiagnosis(),
	}
	if len(faults.List) > 0 {
		p.Errors = &faults.List
	}
	if chosen := e.Response; chosen != nil {
		p.Detail = cmp.Or(chosen.Detail, p.Detail)
		if json.Valid([]byte(chosen.Data)) {
			p.Data = new(json.RawMessage(chosen.Data))
		}
	}
	return p
}

func titleOf(code int) string {
	const cancelled = 499
	if code == cancelled {
		return "Cancelled"
	}
	return cmp.Or(http.StatusText(code), "Error")
}

func statusOf(e *errdefs.Error) int {
	switch own, hasOwn := errors.AsType[statusError](e); {
	case hasOwn:
		return int(own)
	case e.Response.HasStatus():
		return e.Response.Status
	case e.MayHaveRun: // proxies repeat requests after 502, 503 and 504
		return http.StatusInternalServerError
	case e.Reason == errdefs.Unauthenticated:
		return http.StatusUnauthorized
	case e.Reason == errdefs.PermissionDenied:
		return http.StatusForbidden
	case e.Reason == errdefs.InvalidConfig:
		return http.StatusUnprocessableEntity
	}
	return errdefs.HTTPStatus(e)
}

func writeError(w http.ResponseWriter, r *http.Request, err error) {
	if strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
		writeStatus(w.Header(), status.Convert(errdefs.ToStatus(err)))
		return
	}
	p := ProblemOf(err)
	setErrorHeaders(w.Header(), p.Status, errdefs.Of(err))
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // the client may have left
}

// setErrorHeaders sets the headers that a status calls for, and then those that the tool has chosen.
func setErrorHeaders(h http.Header, code int, e *errdefs.Error) {
	if code == http.StatusUnauthorized && h.Get("WWW-Authenticate") == "" {
		h.Set("WWW-Authenticate", "Bearer")
	}
	toolNamesTime := e.Ran && e.RetryAfter > 0 && code != http.StatusInternalServerError
	if code == http.StatusTooManyRequests || code == http.StatusServiceUnavailable || toolNamesTime {
		seconds := math.Ceil(e.RetryAfter.Seconds())
		h.Set("Retry-After", fmt.Sprintf("%.0f", max(seconds, 1)))
	}
	for name, value := range e.Response.SafeHeaders() {
		h.Set(name, value)
	}
}

// writeStatus makes gRPC's answer that has only trailers.
func writeStatus(h http.Header, st *status.Status) {
	details, _ := proto.Marshal(st.Proto()) // without them the client has code and message
	h.Set("Content-Type", "application/grpc")
	h.Set("Grpc-Status", strconv.Itoa(int(st.Code())))
	h.Set("Grpc-Message", url.PathEscape(st.Message()))
	h.Set("Grpc-Status-Details-Bin", base64.RawStdEncoding.EncodeToString(details))
}

// WriteJSON answers with a value.
func WriteJSON(w http.ResponseWriter, v any) error {
	text, err := json.Marshal(v)
	if err == nil {
		Write(w, "application/json", append(text, '\n'))
	}
	return err
}

// Write answers with content, which may come in parts.
func Write(w http.ResponseWriter, contentType string, content ...[]byte) {
	size := 0
	for _, part := range content {
		size += len(part)
	}
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(size))
	for _, part := range content {
		_, _ = w.Write(part) //nolint:gosec // the caller names the type; an error says that the client has left
	}
}

// WriteLine answers with a text, which it doesn't change, and a line end. That shares a write with the text's last part,
// since each write wakes the client.
func WriteLine(w http.ResponseWriter, contentType string, text []byte) {
	last := len(text) - len(text)%partSize
	Write(w, contentType, text[:last], slices.Concat(text[last:], []byte("\n")))
}

// WriteCached is Write with an ETag, by which a client can ask whether the content has changed.
func WriteCached(w http.ResponseWriter, r *http.Request, contentType string, content []byte) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Cache-Control", "private, no-cache")
	w.Header().Set("ETag", fmt.Sprintf(`"%.12x"`, sha256.Sum256(content)))
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}
