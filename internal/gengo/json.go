package gengo

import (
	"fmt"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// jsonMethods returns the methods by which encoding/json reads and writes a struct as Python does.
func (f *file) jsonMethods(name string) string {
	return fmt.Sprintf(`
// MarshalJSON writes the JSON that Python has for this type.
func (v %[1]s) MarshalJSON() ([]byte, error) { return %[2]s(v) }

// UnmarshalJSON reads the JSON that Python has for this type.
func (v *%[1]s) UnmarshalJSON(text []byte) error { return values.UnmarshalStruct(text, v) }
`, name, f.imported("values.MarshalStruct"))
}

// isForeignToJSON reports whether encoding/json would get a field wrong by itself. Structs without such a field get no
// methods, since a struct that embeds them would inherit those.
func isForeignToJSON(field tooltypes.Field, goType string) bool {
	element := goType[strings.LastIndexAny(goType, "*]")+1:]
	return field.Alias != "" || constantOf(field) != "" || !plainKey.MatchString(field.Key) || strings.HasPrefix(goType, "**") ||
		slices.Contains([]string{"time.Duration", "complex64", "complex128"}, element)
}
