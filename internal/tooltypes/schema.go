package tooltypes

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

type schema = map[string]any

// fromSchemas derives the types of a tool that has only JSON Schemas: a tool in Go, a function of a
// module, or a tool of an earlier SDK. What a schema leaves open is of any type.
func fromSchemas(from Source) *Signature {
	s := &Signature{}
	in := newSchemaReader(s, from.InputSchema)
	s.Args = &Type{Kind: Struct}
	in.fill(s.Args, in.root)
	if open := in.root["additionalProperties"]; open == nil && len(s.Args.Fields) == 0 {
		s.Args.Rest = &Type{Kind: Any}
	}
	out := newSchemaReader(s, from.OutputSchema)
	s.Result = out.read(out.root)
	if from.TakesChunks {
		s.Input = &Type{Kind: Any}
	}
	return s
}

// A schemaReader reads one JSON Schema, and adds its structs to a signature.
type schemaReader struct {
	into *Signature
	root schema
	refs map[string]*Type
}

func newSchemaReader(into *Signature, text string) *schemaReader {
	r := &schemaReader{into: into, refs: map[string]*Type{}}
	_ = json.Unmarshal([]byte(text), &r.root) // a text that is no schema allows anything
	return r
}

func (r *schemaReader) read(v any) *Type {
	s, _ := v.(schema)
	if ref, ok := s["$ref"].(string); ok {
		return r.definition(strings.TrimPrefix(ref, "#/$defs/"))
	}
	if options, ok := s["anyOf"].([]any); ok {
		return r.union(options)
	}
	if values, ok := s["enum"].([]any); ok {
		return enumOf(values)
	}
	switch {
	case s["type"] == "array":
		return &Type{Kind: List, Of: []*Type{r.read(s["items"])}}
	case s["properties"] != nil:
		t := &Type{Kind: Struct}
		r.fill(t, s)
		return t
	case s["type"] == "object":
		return &Type{Kind: Map, Of: []*Type{{Kind: Any}, r.read(s["additionalProperties"])}}
	}
	return &Type{Kind: scalarOf(s)}
}

func (r *schemaReader) definition(name string) *Type {
	if known, ok := r.refs[name]; ok {
		return known
	}
	definitions, _ := r.root["$defs"].(schema)
	s, _ := definitions[name].(schema)
	if s["properties"] == nil { // only a struct may contain itself
		return &Type{Kind: scalarOf(s)}
	}
	t := &Type{Kind: Struct, Name: name}
	r.refs[name] = &Type{Kind: Ref, Ref: len(r.into.Structs)}
	r.into.Structs = append(r.into.Structs, t)
	r.fill(t, s)
	return r.refs[name]
}

func (r *schemaReader) union(options []any) *Type {
	t := &Type{Kind: Union}
	for _, option := range options {
		read := r.read(option)
		isNonFinite := len(read.Members) == 3 && read.Members[0].Value == "NaN" // how JSON writes such floats
		if !isNonFinite {
			t.Of = append(t.Of, read)
		}
	}
	return t
}

func (r *schemaReader) fill(t *Type, s schema) {
	properties, _ := s["properties"].(schema)
	required, _ := s["required"].([]any)
	for _, key := range slices.Sorted(maps.Keys(properties)) {
		property, _ := properties[key].(schema)
		f := Field{Key: key, Synonyms: synonymsOf(key, s), Type: r.read(property)}
		f.Doc, _ = property["description"].(string)
		_, nullable := f.Type.Options()
		switch {
		case slices.Contains(required, any(key)):
		case nullable && property["default"] == nil:
			f.Default = DefaultNone
		default:
			f.Default = DefaultAbsent
		}
		t.Fields = append(t.Fields, f)
	}
	rest := s["additionalProperties"]
	_, isTyped := rest.(schema)
	isOpen, _ := rest.(bool)
	if isTyped || isOpen {
		t.Rest = r.read(rest)
	}
}

// synonymsOf lists the other names that the schema s has for its property key.
func synonymsOf(key string, s schema) (names []string) {
	hints, _ := s["x-snakepit"].(schema)
	synonyms, _ := hints["synonyms"].(schema)
	for _, name := range slices.Sorted(maps.Keys(synonyms)) {
		if synonyms[name] == key {
			names = append(names, name)
		}
	}
	return names
}

func enumOf(values []any) *Type {
	t := &Type{Kind: Enum, Of: []*Type{{Kind: Str}}}
	for _, value := range values {
		text, ok := value.(string)
		if !ok {
			return &Type{Kind: Any}
		}
		t.Members = append(t.Members, Member{Name: text, Value: text})
	}
	return t
}

func scalarOf(s schema) string {
	switch {
	case s["contentEncoding"] == "base64":
		return "bytes"
	case s["format"] == "date-time":
		return "datetime"
	case s["type"] == "number" && s["description"] == "seconds":
		return "timedelta"
	}
	name, _ := s["type"].(string)
	if kind, ok := map[string]string{"string": Str, "integer": "int", "number": "float", "boolean": "bool", "null": None}[name]; ok {
		return kind
	}
	return Any
}
