package arguments

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/proto/values"
)

// decodeJSON reads one JSON value, including the forms for types that JSON lacks
// (proto/VALUES.md). Whole numbers keep every digit.
func decodeJSON(text []byte) (any, error) {
	packed, err := values.FromJSON(text)
	if err != nil {
		return nil, err
	}
	var v any
	err = values.Decode(packed, &v)
	return v, err
}

// PackJSON encodes a JSON value for a worker. The error says what is wrong with the text.
func PackJSON(text string) ([]byte, error) {
	packed, err := values.FromJSON([]byte(text))
	if err != nil {
		return nil, brokenJSON([]byte(text), err)
	}
	return packed, nil
}

// brokenJSON adds the place to the parser's error about the syntax. An error about a value that is JSON stays as it is.
func brokenJSON(text []byte, err error) error {
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage)))
	if !ok || strings.HasSuffix(syntax.Error(), "max depth") {
		return err
	}
	before := text[:min(int(syntax.Offset), len(text))]
	line := 1 + bytes.Count(before, []byte{'\n'})
	column := max(1, utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:]))
	return fmt.Errorf("the JSON is broken at line %d, column %d: %w", line, column, syntax)
}

// quotedForShell is how an argument with JSON like this one is typed.
func quotedForShell(name, text string) string {
	example := `["a", 1]`
	if strings.HasPrefix(strings.TrimLeft(text, " '\""), "{") {
		example = `{"a": 1}`
	}
	if runtime.GOOS == "windows" {
		return name + `:="` + strings.ReplaceAll(example, `"`, `\"`) + `"`
	}
	return name + `:='` + example + `'`
}
