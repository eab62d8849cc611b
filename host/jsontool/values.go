package jsontool

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// Arguments encodes a JSON object. Nothing, and null, stand for an empty one.
func Arguments(text []byte) ([]byte, error) {
	if text = bytes.TrimSpace(text); len(text) == 0 || string(text) == "null" {
		text = []byte("{}")
	}
	payload, err := values.FromJSON(text)
	if err == nil && text[0] != '{' {
		err = errors.New("they must be one JSON object, with a member for each")
	}
	if err == nil {
		return payload, nil
	}
	e := errdefs.Wrap(errdefs.InvalidArguments, err, "the arguments")
	if bad, ok := errors.AsType[*values.Error](err); ok {
		e.Path = bad.Path
	}
	return nil, e
}

// Result is a result or a chunk as JSON.
func Result(payload []byte) (json.RawMessage, error) {
	if len(payload) == 0 {
		return []byte("null"), nil
	}
	text, err := values.ToJSON(payload)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidResult, err, "the result has no form in JSON")
	}
	return text, nil
}

// File returns a result that is bytes or a file, and its media type by its first bytes; empty: it's
// neither. Nothing gets a type that a browser would run.
func File(payload []byte) (content []byte, mediaType string) {
	if f, ok := values.FileOf(payload); ok {
		content = f.Content
	} else if len(payload) == 0 || !msgpcode.IsBin(payload[0]) || values.Decode(payload, &content) != nil {
		return nil, ""
	}
	if mediaType = http.DetectContentType(content); strings.HasPrefix(mediaType, "text/") {
		mediaType = "application/octet-stream"
	}
	return content, mediaType
}
