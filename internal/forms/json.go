package forms

import (
	"github.com/snakepit-go/snakepit/internal/msgpackhead"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// JSON returns the text of a result or a chunk of a call with driver.FormJSON. Text that the worker has written
// isn't checked. convert writes all else: a value without such text, and the other items of a list of chunks.
func JSON[Text ~[]byte](payload []byte, convert func([]byte) (Text, error)) (Text, error) {
	if text, ok := extension(payload, codeJSON); ok {
		return text, nil
	}
	rest, count, isList := items(payload)
	if !isList || count == 0 || !hasJSON(rest) {
		return convert(payload)
	}
	out := append(make([]byte, 0, len(payload)), '[')
	for range count {
		item, after, ok := msgpackhead.Cut(rest)
		if !ok {
			return nil, errdefs.New(errdefs.InvalidResult, "the list of chunks is malformed")
		}
		text, err := itemAsJSON(item, convert)
		if err != nil {
			return nil, err
		}
		out = append(append(out, text...), ',')
		rest = after
	}
	out[len(out)-1] = ']'
	return out, nil
}

// HasJSON reports whether the worker has written a payload's JSON, or that of some of its chunks.
func HasJSON(payload []byte) bool {
	if rest, _, isList := items(payload); isList {
		return hasJSON(rest)
	}
	_, isText := extension(payload, codeJSON)
	return isText
}

func hasJSON(items []byte) bool {
	for {
		item, rest, ok := msgpackhead.Cut(items)
		if !ok {
			return false
		}
		if _, isText := extension(item, codeJSON); isText {
			return true
		}
		items = rest
	}
}

func itemAsJSON[Text ~[]byte](item []byte, convert func([]byte) (Text, error)) (Text, error) {
	if text, ok := extension(item, codeJSON); ok {
		return text, nil
	}
	return convert(item)
}
