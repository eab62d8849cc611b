package mcpserver

import (
	"bytes"
	"cmp"
	"mime"
	"net/http"
	"strconv"
	"strings"
)

// maxEvent is the most that the official client for Python reads of one event. It reads JSON of any size.
const maxEvent = 1 << 20

// largeAsJSON turns the event stream for one request into plain JSON, if the stream begins with a response of
// more than maxEvent. The SDK writes each event at once, and no two at the same time.
type largeAsJSON struct {
	http.ResponseWriter

	hasBegun bool // the headers are sent
}

// withLargeAsJSON returns w itself for a client that prefers events to JSON.
func withLargeAsJSON(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
	if qualityOf(r.Header, "application/json") < qualityOf(r.Header, "text/event-stream") {
		return w
	}
	return &largeAsJSON{ResponseWriter: w}
}

// qualityOf returns the weight that the most specific entry of the header Accept gives to a media type.
func qualityOf(h http.Header, mediaType string) float64 {
	weights := map[string]string{}
	for entry := range strings.SplitSeq(strings.Join(h.Values("Accept"), ","), ",") {
		name, params, _ := mime.ParseMediaType(entry) // A malformed entry has no name, or no weight.
		weights[name] = cmp.Or(params["q"], "1")
	}
	kind, _, _ := strings.Cut(mediaType, "/")
	q, _ := strconv.ParseFloat(cmp.Or(weights[mediaType], weights[kind+"/*"], weights["*/*"]), 64)
	return q
}

func (w *largeAsJSON) WriteHeader(status int) {
	w.hasBegun = true
	w.ResponseWriter.WriteHeader(status)
}

func (w *largeAsJSON) Write(event []byte) (int, error) {
	isFirst := !w.hasBegun
	w.hasBegun = true
	data, isEvent := bytes.CutPrefix(event, []byte("event: message\ndata: "))
	if !isFirst || !isEvent || len(event) <= maxEvent || !isResponse(data) {
		return w.ResponseWriter.Write(event)
	}
	w.Header().Set("Content-Type", "application/json")
	if _, err := w.ResponseWriter.Write(data); err != nil {
		return 0, err
	}
	return len(event), nil
}

// FlushError is for http.ResponseController.
func (w *largeAsJSON) FlushError() error {
	w.hasBegun = true
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (w *largeAsJSON) Unwrap() http.ResponseWriter { return w.ResponseWriter }
