package gengo

import (
	"encoding/json"
	"slices"

	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// markClosed sets Closed in each struct for which the tool refuses an unknown key. Only its input schema says so.
func markClosed(types *tooltypes.Signature, inputSchema string) {
	var root jsontool.Schema
	_ = json.Unmarshal([]byte(inputSchema), &root) // A text that is no schema closes nothing.
	var objects []jsontool.Schema
	jsontool.Walk(root, func(part jsontool.Schema) {
		if part["type"] == "object" {
			objects = append(objects, part)
		}
	})
	types.Args.Closed = isClosed(root)
	eachInput(types, func(t *tooltypes.Type) {
		if t.Kind == tooltypes.Struct && !t.Closed {
			described := schemasOf(t, objects)
			t.Closed = (len(described) > 0 || t.Ordered) && !slices.ContainsFunc(described, func(s jsontool.Schema) bool { return !isClosed(s) })
		}
	})
	if types.Input != nil && types.Input.Closed {
		types.Input.Resolved().Closed = true
	}
}

func isClosed(s jsontool.Schema) bool { return s["additionalProperties"] == false }

// schemasOf returns the schemas that have a struct's keys. If some also have its name, it returns those.
func schemasOf(t *tooltypes.Type, objects []jsontool.Schema) []jsontool.Schema {
	var alike, named []jsontool.Schema
	for _, s := range objects {
		properties, _ := s["properties"].(jsontool.Schema)
		has := func(key string) bool { return properties[key] != nil }
		lacks := func(f tooltypes.Field) bool { return !has(f.Key) && !slices.ContainsFunc(f.Synonyms, has) }
		if len(properties) > len(t.Fields) || slices.ContainsFunc(t.Fields, lacks) {
			continue
		}
		alike = append(alike, s)
		if s["title"] == t.Name {
			named = append(named, s)
		}
	}
	if len(named) > 0 {
		return named
	}
	return alike
}

// ignoresKeys reports whether a tool ignores an unknown key in one of the classes that it takes as the struct t.
func ignoresKeys(t *tooltypes.Type, taken []*tooltypes.Type) bool {
	return t.Rest == nil && slices.ContainsFunc(taken, func(class *tooltypes.Type) bool { return !class.Closed })
}
