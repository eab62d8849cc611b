package httptool

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/proto/values"
)

// field is one value of a query or a form, or a raw body.
type field struct {
	content  []byte
	fileName string // empty: it isn't a file
	charset  string // of its Content-Type; empty: none is named
	inQuery  bool
	isJSON   bool // its part says so
}

// valueOfAll returns the argument for the fields that have one name. Several fields make a list.
func valueOfAll(t *tooltypes.Type, fields []field) (any, error) {
	if _, nullable := t.Options(); nullable && len(fields) == 1 && fields[0].isNoFile(t) {
		return nil, nil //nolint:nilnil // the argument is None
	}
	list := optionOf(t, tooltypes.List, tooltypes.Tuple, tooltypes.Array, tooltypes.Any)
	if len(fields) == 1 && (list == nil || fields[0].isWhole(t, list)) {
		return fields[0].valueOf(t)
	}
	if list == nil {
		return nil, fmt.Errorf("it's given %d times, and takes one value", len(fields))
	}
	items := make([]any, len(fields))
	for i, f := range fields {
		item, err := f.valueOf(itemType(list, i))
		if err != nil {
			return nil, err
		}
		items[i] = item
	}
	return items, nil
}

// isNoFile reports whether a field is the empty text that forms send for a parameter without its file.
func (f field) isNoFile(t *tooltypes.Type) bool {
	return len(f.content) == 0 && f.fileName == "" && takesFiles(t) && !has(t, tooltypes.Str, tooltypes.Any)
}

func itemType(list *tooltypes.Type, i int) *tooltypes.Type {
	switch {
	case len(list.Of) > 0:
		return list.Of[min(i, len(list.Of)-1)]
	case list.Kind == tooltypes.Array:
		return &tooltypes.Type{Kind: "float"}
	}
	return anyType()
}

// isWhole reports whether a single field is the whole value of t, instead of the only item of its option list.
func (f field) isWhole(t, list *tooltypes.Type) bool {
	options, nullable := t.Options()
	item := itemType(list, 0)
	switch {
	case len(options) > 1 || list.Kind == tooltypes.Any:
		return true
	case TakesFile(item) || (has(item, tooltypes.Str) && !f.isJSON):
		return false
	}
	text, _ := f.text() // valueOf reports the error
	text = strings.TrimSpace(text)
	return strings.HasPrefix(text, "[") || (nullable && isNull(text))
}

func (f field) valueOf(t *tooltypes.Type) (any, error) {
	isText := f.fileName == "" && (f.inQuery || has(t, tooltypes.Str))
	switch {
	case f.fileName != "" && has(t, kindFile, tooltypes.Any):
		return values.File{Name: f.fileName, Content: f.content}, nil
	case !isText && has(t, kindBytes, tooltypes.Image):
		return f.content, nil
	case !isText && has(t, kindFile):
		return nil, errors.New("it takes a file, and its part has no filename; with curl, write -F NAME=@FILE")
	}
	text, err := f.text()
	if err != nil {
		return nil, err
	}
	if f.fileName != "" && has(t, tooltypes.Frame) && !has(t, tooltypes.Str) && !json.Valid([]byte(text)) {
		return nil, errors.New("it takes a data frame as JSON; for a CSV file, let the tool take a File and read that")
	}
	options, _ := t.Options()
	takesOnlyText := len(options) == 1 && has(t, tooltypes.Str)
	if f.isJSON && !takesOnlyText && json.Valid([]byte(text)) {
		return json.RawMessage(text), nil
	}
	return valueOfText(t, text), nil
}

// text decodes a part or a body as the lines of a stream are decoded. A query is always UTF-8.
func (f field) text() (string, error) {
	if f.fileName != "" && f.charset == "" {
		text, err := userfile.Verbatim(f.content)
		return string(text), err
	}
	if !f.inQuery {
		decoded, err := source{Reader: bytes.NewReader(f.content), charset: f.charset}.decoded()
		if err != nil {
			return "", err
		}
		whole, err := source{Reader: decoded}.hold(maxHeld)
		if err != nil {
			return "", err
		}
		f.content = whole.content
	}
	if !utf8.Valid(f.content) {
		return "", fmt.Errorf("its text isn't %.40s", cmp.Or(f.charset, "UTF-8"))
	}
	return string(f.content), nil
}

func isNull(text string) bool { return text == "" || text == "null" }

// valueOfText returns what a text means for a type. A form sends an empty text for None.
func valueOfText(t *tooltypes.Type, text string) any {
	as := tooltypes.TextTypeOf(t)
	value, ok := as.Read(text)
	if !ok && as.Null && text == "" {
		return nil
	}
	return value
}
