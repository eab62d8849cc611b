package output

import (
	"bytes"
	"encoding/json"
	"io"

	"github.com/snakepit-go/snakepit/internal/safetext"
	"github.com/snakepit-go/snakepit/proto/values"
)

// writeIndented writes a value as JSON for people.
func writeIndented(w io.Writer, payload []byte) error {
	text, err := values.ToJSON(payload)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if err := json.Indent(&b, text, "", "  "); err != nil {
		return err
	}
	b.WriteByte('\n')
	_, err = w.Write(safetext.EscapeJSON(b.Bytes()))
	return err
}

// writeLine writes a value as one line of JSON.
func writeLine(w io.Writer, payload []byte) error {
	text, err := values.ToJSON(payload)
	if err != nil {
		return err
	}
	_, err = w.Write(safetext.EscapeJSON(append(text, '\n')))
	return err
}

// Filled makes a list that JSON shows as [] where it's empty.
func Filled[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// FilledMap makes a map that JSON shows as {} where it's empty.
func FilledMap[V any](m map[string]V) map[string]V {
	if m == nil {
		return map[string]V{}
	}
	return m
}

// JSON writes one document, indented.
func JSON(w io.Writer, v any) error { return encode(w, v, "  ") }

// JSONLine writes one document in one line.
func JSONLine(w io.Writer, v any) error { return encode(w, v, "") }

func encode(w io.Writer, v any, indent string) error {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", indent)
	if err := enc.Encode(v); err != nil {
		return err
	}
	_, err := w.Write(safetext.EscapeJSON(b.Bytes()))
	return err
}
