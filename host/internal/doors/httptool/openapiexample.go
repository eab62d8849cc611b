package httptool

import (
	"path"
	"slices"
)

// constraints are the keywords with which a made-up value may not fit.
func constraints() []string {
	return []string{"format", "pattern", "minLength", "maxLength", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "minItems", "maxItems"}
}

// exampleOf returns a value that fits a schema, with its author's examples where it has any. It returns
// nil instead of a value that may not fit.
func exampleOf(v any, schemas object, depth int) any {
	s, _ := v.(object)
	for _, key := range []string{"examples", "enum"} {
		if given, _ := s[key].([]any); len(given) > 0 {
			return given[0]
		}
	}
	ref, _ := s["$ref"].(string)
	options, _ := s["anyOf"].([]any)
	switch {
	case s["const"] != nil:
		return s["const"]
	case depth > maxDepth || slices.ContainsFunc(constraints(), func(key string) bool { return s[key] != nil }):
		return nil
	case ref != "":
		return exampleOf(schemas[path.Base(ref)], schemas, depth+1)
	case len(options) > 0:
		return exampleOf(options[0], schemas, depth)
	}
	return exampleOfType(s, schemas, depth)
}

func exampleOfType(s, schemas object, depth int) any {
	kind, _ := s["type"].(string)
	switch kind {
	case "object":
		return exampleOfObject(s, schemas, depth)
	case "array":
		if item := exampleOf(s["items"], schemas, depth); item != nil {
			return []any{item}
		}
	}
	return map[string]any{"string": "text", "integer": 1, "number": 1.5, "boolean": true}[kind]
}

func exampleOfObject(s, schemas object, depth int) any {
	const maxProperties = 24
	properties, _ := s["properties"].(object)
	required, _ := s["required"].([]any)
	if properties == nil || len(properties) > maxProperties {
		return nil
	}
	example := object{}
	for name, part := range properties {
		if described, _ := part.(object); described["examples"] == nil && !slices.Contains(required, any(name)) {
			continue
		}
		example[name] = exampleOf(part, schemas, depth)
		if example[name] == nil {
			return nil
		}
	}
	return example
}
