package arguments

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/userfile"
)

// fileKey has the name of a snakepit.File.
const fileKey = "$file"

// isFile reports whether the schema takes a snakepit.File, and nothing else but null.
func (s Schema) isFile() bool {
	others := slices.DeleteFunc(s.alternatives(), func(alt Schema) bool { return alt.types() == kindNull })
	if len(others) == 1 {
		s = others[0].resolve()
	}
	return s.Property(fileKey).node != nil
}

// namedFile sends a file with its name, unless its content spells a value of the schema already.
func (a Argument) namedFile(s Schema, in *Inputs) (any, error) {
	data, err := in.Read(a.text)
	if err != nil {
		return nil, err
	}
	if v, ok := spelledFile(data, s); ok {
		return v, nil
	}
	name := strings.ToValidUTF8(filepath.Base(inputName(a.text)), "\uFFFD")
	return map[string]any{fileKey: name, "content": data}, nil
}

// spelledFile reads the JSON of a snakepit.File, or a null that the schema allows.
func spelledFile(data []byte, s Schema) (v any, ok bool) {
	text, err := userfile.Verbatim(data)
	text = bytes.TrimSpace(text)
	if err != nil || (len(text) > len("null") && !bytes.Contains(text, []byte(fileKey))) { // Large data isn't parsed in vain.
		return nil, false
	}
	v, err = Argument{text: string(text)}.value(s, nil)
	fields, _ := v.(map[string]any)
	return v, err == nil && (v == nil || fields[fileKey] != nil)
}
