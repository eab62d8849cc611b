package httpapi

import (
	"cmp"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// The media types of answers.
const (
	typeJSON   = "application/json"
	typeEvents = "text/event-stream"
	typeLines  = "application/x-ndjson"
)

// The headers of a call.
const (
	headerSession  = "Snakepit-Session"
	headerPool     = "Snakepit-Pool"
	headerPriority = "Snakepit-Priority"
	headerTimeout  = "Snakepit-Timeout"
	headerKey      = "Idempotency-Key"
	headerPictures = "Snakepit-Pictures"
	headerGoOn     = "Snakepit-Keep-Running"
)

// These limits keep a long trace state or long baggage from failing the call.
const (
	maxTraceHeader = 1 << 10
	maxBaggage     = 2 << 10
)

func priorities() []string { return []string{"low", "normal", "high"} }

// request is a call with the options of its HTTP request.
type request struct {
	driver.Request
	preferences

	timeout time.Duration // zero: the host's default
	wanted  string        // the media type of the answer
	query   url.Values    // without the options
}

// requestOf reads everything but the arguments.
func requestOf(r *http.Request) (_ *request, err error) {
	h := r.Header
	req := &request{preferences: preferencesOf(h), wanted: accepted(h.Get("Accept"))}
	req.query, err = url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, web.Refusal(http.StatusBadRequest, "the query: %v; percent-encode its values", err)
	}
	req.Request = driver.Request{
		Tool: cmp.Or(r.PathValue("tool"), snakepit.ResultTool), Pool: cmp.Or(r.PathValue("pool"), h.Get(headerPool)),
		Session: driver.SessionID(req.option(h, headerSession, "snakepit_session")),
		CallID:  cmp.Or(r.PathValue("id"), strings.Trim(h.Get(headerKey), `"`)), Metadata: metadataOf(h, req.wanted),
		Declared: true, RequiresInput: true,
		Stream: req.wanted == typeEvents || req.wanted == typeLines,
	}
	req.Named = req.CallID != ""
	n := slices.Index(priorities(), strings.ToLower(cmp.Or(h.Get(headerPriority), "normal")))
	if n < 0 {
		return nil, web.Refusal(http.StatusBadRequest, "%s must be low, normal or high", headerPriority)
	}
	req.Priority = driver.PriorityLow + driver.Priority(n)
	if err := req.readTimeout(h); err != nil {
		return nil, err
	}
	if text := h.Get(headerGoOn); text != "" && text != "false" && (text != "true" || !req.Named) {
		return nil, web.Refusal(http.StatusBadRequest, "%s must be true or false, and needs an %s", headerGoOn, headerKey)
	}
	return req, nil
}

func (req *request) readTimeout(h http.Header) (err error) {
	text := req.option(h, headerTimeout, "snakepit_timeout")
	if text == "" {
		return nil
	}
	req.timeout, err = config.ParseDuration(text)
	if err != nil || req.timeout <= 0 {
		return web.Refusal(http.StatusBadRequest, "%s must be a time above 0, like 30s, 2m or 1.5", headerTimeout)
	}
	return nil
}

// metadataOf returns the trace, and the wish for images as files. A worker gives those to an MCP client, so
// the wish is that client's entry without a way to a client.
func metadataOf(h http.Header, wanted string) map[string]string {
	if !wantsPictures(h, wanted) {
		return traceOf(h)
	}
	metadata := map[string]string{"snakepit-mcp": ""}
	maps.Copy(metadata, traceOf(h))
	return metadata
}

func wantsPictures(h http.Header, wanted string) bool {
	return h.Get(headerPictures) == "true" || strings.HasPrefix(wanted, "image/")
}

// option takes an option out of the query, where an EventSource has to put it, or else reads its header.
func (req *request) option(h http.Header, header, inQuery string) string {
	value := cmp.Or(req.query.Get(inQuery), h.Get(header))
	req.query.Del(inQuery)
	return value
}

// preferences are those of the header Prefer (RFC 7240).
type preferences struct {
	async bool
	wait  time.Duration
}

// maxWait keeps a request that waits for a job below the minute after which proxies give up.
const maxWait = 50 * time.Second

// preferencesOf ignores what it doesn't understand, as the RFC demands.
func preferencesOf(h http.Header) (p preferences) {
	isSeparator := func(c rune) bool { return c == ',' || c == ';' }
	for part := range strings.FieldsFuncSeq(strings.Join(h.Values("Prefer"), ","), isSeparator) {
		name, value, _ := strings.Cut(part, "=")
		switch strings.ToLower(strings.TrimSpace(name)) {
		case "respond-async":
			p.async = true
		case "wait":
			wait, _ := config.ParseDuration(strings.Trim(value, `" `))
			p.wait = min(wait, maxWait)
		}
	}
	return p
}

// accepted returns the media type with the highest quality in an Accept header. Of equals, the first wins.
func accepted(header string) (best string) {
	if header == "" || header == "*/*" || header == typeJSON { // what most clients send
		return header
	}
	most := 0.0
	for part := range strings.SplitSeq(header, ",") {
		mediaType, params, _ := mime.ParseMediaType(part) // a malformed part counts as any type
		if q, _ := strconv.ParseFloat(cmp.Or(params["q"], "1"), 64); q > most {
			best, most = mediaType, q
		}
	}
	return best
}

func traceOf(h http.Header) map[string]string {
	baggage := strings.Join(h.Values("Baggage"), ",")
	if h.Get("Traceparent") == "" && baggage == "" {
		return nil
	}
	trace := map[string]string{}
	if baggage != "" && len(baggage) <= maxBaggage && utf8.ValidString(baggage) {
		trace["baggage"] = baggage
	}
	for _, key := range []string{"traceparent", "tracestate"} {
		if value := h.Get(key); value != "" && len(value) <= maxTraceHeader {
			trace[key] = value
		}
	}
	return trace
}
