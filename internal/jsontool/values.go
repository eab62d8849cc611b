package jsontool

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/snakepit-go/snakepit/internal/media"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// Arguments turns a JSON object into a call's payload. An empty text, or null, means no arguments.
func Arguments(text []byte) ([]byte, error) {
	text = bytes.TrimSpace(text)
	if len(text) == 0 || string(text) == "null" {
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

// Result turns the payload of a result or a chunk into JSON.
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

// File returns the content of a result that is bytes or a file, and its media type.
// For any other result the media type is empty. No content gets a type that a browser would run.
func File(payload []byte) (content []byte, mediaType string) {
	if f, ok := values.FileOf(payload); ok {
		return f.Content, media.TypeOf(f.Name, f.Content)
	}
	if len(payload) == 0 || !msgpcode.IsBin(payload[0]) || values.Decode(payload, &content) != nil {
		return nil, ""
	}
	return content, media.TypeOf("", content)
}
