package arguments

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// kinds is a set of the kinds of value that an argument may have.
type kinds uint

const (
	kindNull kinds = 1 << iota
	kindBool
	kindInt
	kindNumber
	kindArray
	kindObject
	kindBytes
	kindString

	kindAny = kindNull | kindBool | kindInt | kindNumber | kindArray | kindObject | kindString
)

// walk bounds how many nodes are looked at for one argument: a schema comes from
// Python, and may refer to itself.
type walk struct{ left int }

func newWalk() *walk { return &walk{left: 256} }

// step reports whether one more node may be looked at.
func (w *walk) step() bool {
	w.left--
	return w.left >= 0
}

// Schema is a node of a tool's JSON Schema. The zero value says nothing, so
// everything is allowed.
type Schema struct {
	node map[string]any
	defs map[string]any
}

// NewSchema reads a JSON Schema. Text that isn't a schema gives the zero value, because the
// schema only helps to read arguments, and the worker judges them.
func NewSchema(text string) Schema {
	var node map[string]any
	if json.Unmarshal([]byte(text), &node) != nil {
		return Schema{}
	}
	defs, _ := node["$defs"].(map[string]any)
	return Schema{node, defs}.resolve()
}

// resolve follows a reference.
func (s Schema) resolve() Schema {
	for range 16 {
		ref, ok := s.node["$ref"].(string)
		if !ok {
			return s
		}
		s.node, _ = s.defs[strings.TrimPrefix(ref, "#/$defs/")].(map[string]any)
	}
	return Schema{}
}

func (s Schema) sub(node any) Schema {
	m, _ := node.(map[string]any)
	return Schema{m, s.defs}
}

// Property is the schema of one argument; the zero value where the tool has none
// of that name.
func (s Schema) Property(name string) Schema {
	props, _ := s.node["properties"].(map[string]any)
	return s.sub(props[name]).resolve()
}

// Properties are the names of the arguments: the required arguments in their order, then
// the others by name.
func (s Schema) Properties() []string {
	props, _ := s.node["properties"].(map[string]any)
	var names []string
	for _, name := range s.required() {
		if _, ok := props[name]; ok && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(props)) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func (s Schema) required() []string {
	list, _ := s.node["required"].([]any)
	var names []string
	for _, v := range list {
		if name, ok := v.(string); ok {
			names = append(names, name)
		}
	}
	return names
}

// alternatives are the schemas of which one must hold; nil: there are none.
func (s Schema) alternatives() []Schema {
	for _, key := range []string{"anyOf", "oneOf"} {
		list, ok := s.node[key].([]any)
		if !ok {
			continue
		}
		var out []Schema
		for _, v := range list {
			out = append(out, s.sub(v))
		}
		return out
	}
	return nil
}

// enum lists the only values that are allowed. It's nil if the schema has no such list.
func (s Schema) enum() []any {
	if c, ok := s.node["const"]; ok {
		return []any{c}
	}
	list, _ := s.node["enum"].([]any)
	return list
}

// accepts tells which kinds are allowed, and every value that is listed by name.
func (s Schema) accepts(w *walk) (kinds, []any) {
	s = s.resolve()
	if !w.step() {
		return kindAny, nil
	}
	if enum := s.enum(); enum != nil {
		return 0, enum
	}
	if alts := s.alternatives(); alts != nil {
		var k kinds
		var enum []any
		for _, alt := range alts {
			if w.left <= 0 {
				return kindAny, nil
			}
			ak, ae := alt.accepts(w)
			k |= ak
			enum = append(enum, ae...)
		}
		return k, enum
	}
	return s.types(), nil
}

// items are the kinds that a list may hold; 0: only listed values.
func (s Schema) items(w *walk) kinds {
	s = s.resolve()
	if !w.step() {
		return kindAny
	}
	if alts := s.alternatives(); alts != nil {
		var k kinds
		for _, alt := range alts {
			if alt.resolve().types()&kindArray != 0 {
				k |= alt.items(w)
			}
		}
		return k
	}
	if s.node["items"] == nil {
		return kindAny
	}
	k, _ := s.sub(s.node["items"]).accepts(w)
	return k
}

// format returns the format of a string schema, which may also allow null. It's empty if the
// schema has no format, or allows other strings too.
func (s Schema) format(w *walk) string {
	s = s.resolve()
	if !w.step() {
		return ""
	}
	alts := s.alternatives()
	if alts == nil {
		format, _ := s.node["format"].(string)
		return format
	}
	format := ""
	for _, alt := range alts {
		k, enum := alt.accepts(w)
		if k == kindNull && enum == nil {
			continue
		}
		if format != "" || k != kindString {
			return ""
		}
		format = alt.format(w)
		if format == "" {
			return ""
		}
	}
	return format
}

func (s Schema) types() kinds {
	switch t := s.node["type"].(type) {
	case string:
		return s.kindOf(t)
	case []any:
		var k kinds
		for _, v := range t {
			name, _ := v.(string)
			k |= s.kindOf(name)
		}
		return k
	default:
		return kindAny
	}
}

func (s Schema) kindOf(name string) kinds {
	switch name {
	case "null":
		return kindNull
	case "boolean":
		return kindBool
	case "integer":
		return kindInt
	case "number":
		return kindNumber
	case "array":
		return kindArray
	case "object":
		return kindObject
	case "string":
		if s.node["contentEncoding"] == "base64" {
			return kindBytes
		}
		return kindString
	default:
		return kindAny
	}
}
