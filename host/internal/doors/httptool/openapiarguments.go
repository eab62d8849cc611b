package httptool

import (
	"maps"
	"slices"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

func (t tool) properties() object {
	properties, _ := t.input["properties"].(object)
	return properties
}

func (t tool) required() []any {
	required, _ := t.input["required"].([]any)
	return required
}

// argumentsBody describes the arguments as JSON, and as a form if the tool takes files.
func (t tool) argumentsBody(schemas object) object {
	isRequired, body := len(t.required()) > 0, t.input
	if !isRequired {
		body = orNull(body)
	}
	asJSON := object{"schema": body}
	if example := exampleOf(t.input, schemas, 0); example != nil {
		asJSON["example"] = example
	}
	content := object{typeJSON: asJSON}
	if len(t.FileParameters()) > 0 {
		// Generators would rename the type of an inline body, to tell it from the form.
		schemas[t.id+".body"], asJSON["schema"] = body, refTo(t.id+".body")
		schemas[t.id+".form"] = t.form()
		content[typeForm] = object{"schema": refTo(t.id + ".form")}
	}
	return object{"required": isRequired, "content": content}
}

// orNull copies the schema of an object, and allows null, which the host takes for no arguments. The two types
// stand under allOf, where openapi-python-client sees no union: its clients can't leave out a body that is a union.
func orNull(schema object) object {
	schema = maps.Clone(schema)
	delete(schema, "type")
	others, _ := schema["allOf"].([]any)
	schema["allOf"] = append(slices.Clone(others), object{"type": []string{"object", "null"}})
	return schema
}

func (t tool) form() object {
	form, properties := maps.Clone(t.input), maps.Clone(t.properties())
	form["properties"] = properties
	for name, schema := range properties {
		if own, ok := schema.(object); ok {
			properties[name] = withoutNullBesideText(own)
		}
	}
	for _, f := range t.FileParameters() {
		file := binary()
		if !TakesFile(f.Type) {
			file = object{"type": "array", "items": file, "minItems": 1}
		}
		if f.Doc != "" {
			file["description"] = f.Doc
		}
		properties[f.Key] = file
	}
	return form
}

// withoutNullBesideText describes a parameter such as str | None for a form, in which each text stays a text.
// A generated client would send the text "None".
func withoutNullBesideText(schema object) object {
	options, _ := schema["anyOf"].([]any)
	hasType := func(name string) func(any) bool {
		return func(option any) bool {
			own, _ := option.(object)
			return own["type"] == name
		}
	}
	if !slices.ContainsFunc(options, hasType("string")) {
		return schema
	}
	schema = maps.Clone(schema)
	schema["anyOf"] = slices.DeleteFunc(slices.Clone(options), hasType("null"))
	if schema["default"] == nil {
		delete(schema, "default")
	}
	return schema
}

// query describes the arguments as the parameters of a query.
func (t tool) query() (all []object) {
	for _, f := range t.Signature.Args.Fields {
		schema, ok := t.properties()[f.Key].(object)
		if !ok {
			continue
		}
		if !isFlat(f.Type, orListOfThem) { // Generators would send each member as a parameter of its own.
			schema = object{"type": "string", "contentMediaType": typeJSON, "contentSchema": schema, "description": "The value as JSON."}
		}
		all = append(all, object{"name": f.Key, "in": "query", "description": f.Doc, "required": slices.Contains(t.required(), any(f.Key)), "schema": schema})
	}
	return all
}

// The values for the parameter orList of isFlat.
const (
	orListOfThem = true
	alone        = false
)

// isFlat reports whether a type has only values that are one word, such as numbers and texts.
func isFlat(t *tooltypes.Type, orList bool) bool {
	options, _ := t.Options()
	return !slices.ContainsFunc(options, func(option *tooltypes.Type) bool {
		if option.Kind == tooltypes.List {
			return !orList || !isFlat(option.Of[0], alone)
		}
		return slices.Contains([]string{tooltypes.Struct, tooltypes.Map, tooltypes.Tuple, tooltypes.Array, tooltypes.Frame}, option.Kind)
	})
}

// streamBody describes the body that is the tool's stream.
func (t tool) streamBody(schemas object) object {
	chunk := t.Signature.Input
	content := object{typeBytes: object{"schema": binary()}}
	if !t.TakesBytes() && chunk.Kind != tooltypes.Any {
		content = object{typeJSON: object{"schema": object{"type": "array", "items": chunkSchema(chunk, schemas)}}}
	}
	return object{"required": true, "description": "The stream " + t.InputStream + ", which the tool reads while it arrives.", "content": content}
}

// chunkSchema refers to the component of a chunk's class, if the document has one with that name and those fields.
func chunkSchema(chunk *tooltypes.Type, schemas object) object {
	own := schemaOf(chunk, 0)
	fields, isClass := own["properties"].(object)
	for _, name := range []string{chunk.Resolved().Name, chunk.Resolved().Name + "-" + string(asArgument)} {
		class, _ := schemas[name].(object)
		theirs, exists := class["properties"].(object)
		if isClass && exists && (!chunk.Closed || class[furtherKeys] == false) && maps.EqualFunc(fields, theirs, mayBeSame) {
			return refTo(name)
		}
	}
	if isClass && chunk.Closed {
		own[furtherKeys] = false
	}
	return own
}

// mayBeSame compares two schemas as far as schemaOf has described the first.
func mayBeSame(own, theirs any) bool {
	a, _ := own.(object)
	b, _ := theirs.(object)
	kind, _ := a["type"].(string)
	return kind == "" || (b["type"] == kind && mayBeSame(a["items"], b["items"]) && mayBeSame(a["additionalProperties"], b["additionalProperties"]))
}

// maxDepth bounds the walks through classes, which may contain themselves.
const maxDepth = 3

// schemaOf describes a chunk, for which a tool has only its type.
func schemaOf(t *tooltypes.Type, depth int) object {
	t = t.Resolved()
	scalars := map[string]string{tooltypes.Str: "string", "int": "integer", "float": "number", "bool": "boolean", tooltypes.None: "null"}
	switch {
	case scalars[t.Kind] != "":
		return object{"type": scalars[t.Kind]}
	case depth >= maxDepth:
	case t.Kind == tooltypes.List:
		return object{"type": "array", "items": schemaOf(t.Of[0], depth+1)}
	case t.Kind == tooltypes.Map:
		return object{"type": "object", "additionalProperties": schemaOf(t.Of[1], depth+1)}
	case t.Kind == tooltypes.Struct && depth == 0:
		properties, required := object{}, []string{}
		for _, f := range t.Fields {
			properties[f.Key] = schemaOf(f.Type, depth+1)
			if f.Default == tooltypes.Required {
				required = append(required, f.Key)
			}
		}
		return object{"type": "object", "properties": properties, "required": required}
	}
	return object{}
}
