package arguments

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/output"
)

// Text names the schema's type for people: "list of integers or null".
func (s Schema) Text() string { return s.describe(newWalk()) }

// describe is Text, and looks at no more nodes than w allows.
func (s Schema) describe(w *walk) string {
	if !w.step() {
		return "…"
	}
	if ref, ok := s.node["$ref"].(string); ok {
		s = s.resolve()
		if s.types() == kindObject {
			return strings.TrimPrefix(ref, "#/$defs/")
		}
	}
	if enum := s.enum(); enum != nil {
		return joinValues(enum, " | ")
	}
	if alts := s.alternatives(); alts != nil {
		var parts []string
		for _, alt := range alts {
			if w.left <= 0 {
				break
			}
			parts = append(parts, alt.describe(w))
		}
		return strings.Join(parts, " or ")
	}
	return s.describeType(w)
}

func (s Schema) describeType(w *walk) string {
	switch t := s.node["type"].(type) {
	case []any:
		return strings.ReplaceAll(joinValues(t, " or "), `"`, "")
	case string:
		switch {
		case t == "array":
			return s.describeArray(w)
		case t == "object" && s.sub(s.node["additionalProperties"]).node != nil:
			return "map of " + s.sub(s.node["additionalProperties"]).describe(w)
		case s.kindOf(t) == kindBytes:
			return "bytes"
		}
		if format, ok := s.node["format"].(string); ok {
			return t + " (" + format + ")"
		}
		return t
	default:
		return "anything"
	}
}

func (s Schema) describeArray(w *walk) string {
	if items := s.sub(s.node["items"]); len(items.node) > 0 {
		return "list of " + items.describe(w)
	}
	prefix, _ := s.node["prefixItems"].([]any)
	if len(prefix) == 0 {
		return "list"
	}
	var parts []string
	for _, p := range prefix {
		parts = append(parts, s.sub(p).describe(w))
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

func joinValues(list []any, sep string) string {
	parts := make([]string, len(list))
	for i, v := range list {
		parts[i] = compact(v)
	}
	return strings.Join(parts, sep)
}

// compact is a value of a schema as JSON in one line.
func compact(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(b)
}

// TopText names the type of a schema that was read from source; a reference at the top
// keeps its name. It's empty where there is no schema.
func (s Schema) TopText(source string) string {
	if s.node == nil {
		return ""
	}
	var top map[string]any
	if json.Unmarshal([]byte(source), &top) == nil && top["$ref"] != nil {
		return s.sub(top).Text()
	}
	return s.Text()
}

// Fields lists the properties of an object, a line each.
func (s Schema) Fields() string {
	names := s.Properties()
	if len(names) == 0 {
		return "  none\n"
	}
	required := s.required()
	rows := make([][]string, len(names))
	for i, name := range names {
		props, _ := s.node["properties"].(map[string]any)
		prop := s.sub(props[name])
		rows[i] = []string{"  " + name, prop.Text(), fieldNote(prop, slices.Contains(required, name))}
	}
	var b strings.Builder
	_ = output.Table(&b, rows) // a builder never fails
	return b.String()
}

func fieldNote(s Schema, required bool) string {
	note := "optional"
	if required {
		note = "required"
	}
	if d, ok := s.node["default"]; ok {
		note = "default " + compact(d)
	}
	for _, limit := range [][2]string{
		{"minimum", ">="},
		{"exclusiveMinimum", ">"},
		{"maximum", "<="},
		{"exclusiveMaximum", "<"},
		{"minLength", "length >="},
		{"maxLength", "length <="},
		{"minItems", "items >="},
		{"maxItems", "items <="},
		{"pattern", "matches"},
	} {
		if v, ok := s.node[limit[0]]; ok {
			note += ", " + limit[1] + " " + compact(v)
		}
	}
	if text, ok := s.node["description"].(string); ok {
		note += ", " + output.Summary(text)
	}
	return note
}

// Definitions shows the objects that the types refer to, by name.
func Definitions(schemas ...Schema) []string {
	parts := map[string]string{}
	for _, s := range schemas {
		for name, node := range s.defs {
			if def := s.sub(node); len(def.Properties()) > 0 {
				parts[name] = fmt.Sprintf("%s\n%s", output.Cell(name), def.Fields())
			}
		}
	}
	var out []string
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		out = append(out, parts[name])
	}
	return out
}
