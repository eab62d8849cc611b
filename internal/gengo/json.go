package gengo

import (
	"fmt"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// jsonMethods returns the methods by which encoding/json reads and writes a struct as Python does.
func (f *file) jsonMethods(name string, isInput bool) string {
	return fmt.Sprintf(`
// MarshalJSON writes the JSON that Python has for this type.
func (v %s) MarshalJSON() ([]byte, error) { return %s(v) }
`, name, f.imported("values.MarshalStruct")) + f.unmarshalMethod(name, isInput)
}

func (f *file) unmarshalMethod(name string, isInput bool) string {
	doc, function := "reads the JSON that Python has for this type.", "values.UnmarshalStruct"
	if isInput {
		doc, function = "reads the JSON that a tool takes for this type. Errors: invalid_arguments.", "values.UnmarshalInput"
	}
	return fmt.Sprintf("\n// UnmarshalJSON %s\nfunc (v *%s) UnmarshalJSON(text []byte) error { return %s(text, v) }\n", doc, name, f.imported(function))
}

// isForeignToJSON reports whether encoding/json would get a field wrong by itself. Structs without such a field get no
// methods, since a struct that embeds them would inherit those.
func isForeignToJSON(field tooltypes.Field, goType string) bool {
	element := goType[strings.LastIndexAny(goType, "*]")+1:]
	return field.Alias != "" || constantOf(field) != "" || !plainKey.MatchString(field.Key) || strings.HasPrefix(goType, "**") ||
		slices.Contains([]string{"time.Duration", "complex64", "complex128"}, element)
}
