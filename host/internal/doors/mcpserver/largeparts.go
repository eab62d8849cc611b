package mcpserver

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"slices"
	"sync"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	fastjson "github.com/segmentio/encoding/json"
)

const (
	// minLargePart is the size in bytes from which a part of a message goes past the SDK.
	minLargePart = 4 << 10
	// markSize is the size of a mark in bytes. Its base64 has no padding.
	markSize = 18
)

type largePartsKey struct{}

// largeParts keeps a request's large arguments, and the large texts and files of its results, from the SDK, which would
// scan their JSON several times. The SDK gets a random mark in the place of each part.
type largeParts struct {
	http.ResponseWriter

	mu    sync.Mutex        // guards parts; the calls of a batch end side by side
	parts map[string][]byte // the JSON of each part, by the base64 of its mark
}

// withLargeParts returns what the SDK gets of a request. Large arguments of a call are then a text that is a mark.
func withLargeParts(w http.ResponseWriter, r *http.Request, body []byte) (http.ResponseWriter, *http.Request, []byte) {
	l := &largeParts{ResponseWriter: w}
	if len(body) >= minLargePart {
		arguments, at := argumentsOfCall(body)
		if len(arguments) >= minLargePart {
			body = slices.Concat(body[:at], encode(l.keep(arguments)), body[at+len(arguments):])
		}
	}
	return l, r.WithContext(context.WithValue(r.Context(), largePartsKey{}, l)), body
}

// passLargeParts is the first middleware that sees a call's arguments, and the last that sees its result.
func passLargeParts(next mcp.MethodHandler) mcp.MethodHandler {
	return func(ctx context.Context, method string, r mcp.Request) (mcp.Result, error) {
		l, _ := ctx.Value(largePartsKey{}).(*largeParts)
		call, _ := r.GetParams().(*mcp.CallToolParamsRaw)
		if l == nil || call == nil {
			return next(ctx, method, r)
		}
		call.Arguments = l.fill(call.Arguments)
		result, err := next(ctx, method, r)
		if ofTool, _ := result.(*mcp.CallToolResult); ofTool != nil && err == nil {
			l.markAll(ofTool)
		}
		return result, err
	}
}

func (l *largeParts) markAll(result *mcp.CallToolResult) {
	for _, block := range result.Content {
		switch b := block.(type) {
		case *mcp.TextContent:
			b.Text = l.markText(b.Text)
		case *mcp.ImageContent:
			b.Data = l.markBytes(b.Data)
		case *mcp.AudioContent:
			b.Data = l.markBytes(b.Data)
		case *mcp.EmbeddedResource:
			b.Resource.Text, b.Resource.Blob = l.markText(b.Resource.Text), l.markBytes(b.Resource.Blob)
		}
	}
	structured, _ := result.StructuredContent.(map[string]json.RawMessage)
	for name, value := range structured {
		if len(value) >= minLargePart && bytes.IndexByte(value, '\n') < 0 { // The SDK drops the line ends that would cut an event.
			structured[name] = encode(l.keep(escapedForHTML(value)))
		}
	}
}

// escapedForHTML escapes JSON as the SDK does; some clients end a line at U+2028. Most texts need no copy.
func escapedForHTML(text []byte) []byte {
	has := func(char string) bool { return bytes.Contains(text, []byte(char)) }
	if !slices.ContainsFunc([]string{"<", ">", "&", "\u2028", "\u2029"}, has) {
		return text
	}
	var escaped bytes.Buffer
	escaped.Grow(len(text))
	json.HTMLEscape(&escaped, text)
	return escaped.Bytes()
}

func (l *largeParts) markText(text string) string {
	if len(text) < minLargePart {
		return text
	}
	quoted, _ := fastjson.Marshal(text) // A text always has an encoding.
	return base64.StdEncoding.EncodeToString(l.keep(quoted))
}

func (l *largeParts) markBytes(data []byte) []byte {
	if len(data) < minLargePart {
		return data
	}
	return l.keep(encode(data))
}

// keep returns a new mark for a part's JSON.
func (l *largeParts) keep(part []byte) []byte {
	mark := make([]byte, markSize)
	_, _ = rand.Read(mark) // never fails
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.parts == nil {
		l.parts = map[string][]byte{}
	}
	l.parts[base64.StdEncoding.EncodeToString(mark)] = part
	return mark
}

// Write gets each message at once from the SDK, so no mark is cut.
func (l *largeParts) Write(message []byte) (int, error) {
	if _, err := l.ResponseWriter.Write(l.fill(message)); err != nil {
		return 0, err
	}
	return len(message), nil
}

// fill replaces each text of a message that is a mark.
func (l *largeParts) fill(message []byte) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.parts) == 0 {
		return message
	}
	var pieces [][]byte
	start, at := 0, 0
	for text := range bytes.SplitSeq(message, []byte(`"`)) {
		if part, isMark := l.parts[string(text)]; isMark {
			delete(l.parts, string(text))
			pieces = append(pieces, message[start:at-1], part) // The part has its own quotes, or needs none.
			start = at + len(text) + 1
		}
		at += len(text) + 1
	}
	if len(pieces) == 2 && start == len(message) && len(pieces[0]) == 0 { // The message is one mark, as arguments are.
		return pieces[1]
	}
	return bytes.Join(append(pieces, message[start:]), nil)
}

// Unwrap is for http.ResponseController.
func (l *largeParts) Unwrap() http.ResponseWriter { return l.ResponseWriter }
