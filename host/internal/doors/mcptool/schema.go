package mcptool

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

type schema = jsontool.Schema

// InputSchema returns the schema of a tool's arguments. It has references only if its types are recursive or very large.
func InputSchema(t driver.Tool) jsontool.Schema {
	input := inlined(jsontool.Input(t))
	delete(input, toolhints.Keyword)
	jsontool.Walk(input, func(part schema) {
		delete(part, "x-mcp-header") // A wrong x-mcp-header makes the SDK panic.
		makePlain(part)
	})
	return input
}

// OutputSchema returns the schema of a tool's structured content, or nil if the tool declares none.
func OutputSchema(t driver.Tool) jsontool.Schema {
	if !IsStructured(t) {
		return nil
	}
	result := jsontool.Output(t)
	jsontool.Walk(result, func(part schema) {
		// Clients refuse a result that doesn't fit its format, and their checks are stricter than Python's
		// types: they take no naive time, and no URL with brackets in its query.
		delete(part, "format")
		// Their regular expressions differ from Python's too. The official client for TypeScript lists no
		// tool at all if it can't compile one pattern.
		delete(part, "pattern")
		if part["patternProperties"] != nil {
			delete(part, "patternProperties")
			delete(part, "additionalProperties")
		}
		allowPicture(part)
		makePlain(part)
	})
	// Clients of older revisions take only objects.
	return jsontool.Wrap(result, schema{"type": "object", "properties": schema{"result": result}})
}

// IsStructured reports whether a tool declares a result that is more than one file or one image.
func IsStructured(t driver.Tool) bool {
	result := jsontool.Output(t)
	return len(result) > 0 && result["x-image"] == nil && !jsontool.GivesFile(t)
}

func makePlain(part schema) {
	giveItems(part)
	giveEnumType(part)
}

// allowPicture adds the form of an image in an MCP call, which is a file.
func allowPicture(part schema) {
	if forms, ok := part["anyOf"].([]any); ok && part["x-image"] != nil {
		part["anyOf"] = append([]any{schema{"type": "object", "required": []any{"$file"}}}, forms...)
	}
}

// giveItems makes sure that an array has a schema as its items. A tuple's items become the union of its
// members, because readers of older drafts ignore prefixItems.
func giveItems(part schema) {
	items, _ := part["items"].(schema)
	if len(items) > 0 || !hasType(part, "array") {
		return
	}
	members, _ := part["prefixItems"].([]any)
	isOpen, isBool := part["items"].(bool)
	part["items"] = schema{"description": "any value"}
	if isBool && !isOpen {
		part["maxItems"] = len(members)
	}
	if len(members) > 0 && jsonOf(part["maxItems"]) == jsonOf(len(members)) && isSmall(members) {
		part["items"] = unionOf(members)
	}
}

// isSmall keeps nested tuples from doubling a schema at each level.
func isSmall(members []any) bool { return len(jsonOf(members)) <= 2<<10 }

func unionOf(members []any) any {
	var distinct []any
	for _, member := range members {
		if !slices.ContainsFunc(distinct, func(other any) bool { return reflect.DeepEqual(member, other) }) {
			distinct = append(distinct, member)
		}
	}
	if len(distinct) == 1 {
		return distinct[0]
	}
	return schema{"anyOf": distinct}
}

// giveEnumType gives an enum or a constant its type. An enum of several types becomes a union.
func giveEnumType(part schema) {
	choices := choicesOf(part)
	if len(choices) == 0 || part["type"] != nil {
		return
	}
	byType := map[string][]any{}
	for _, choice := range choices {
		byType[typeOf(choice)] = append(byType[typeOf(choice)], choice)
	}
	if len(byType) == 1 {
		part["type"] = typeOf(choices[0])
		giveItems(part)
		return
	}
	var options []any
	for _, name := range slices.Sorted(maps.Keys(byType)) {
		option := schema{"type": name, "enum": byType[name]}
		giveItems(option)
		options = append(options, option)
	}
	delete(part, "enum")
	part["anyOf"] = options
}

func choicesOf(part schema) []any {
	if value, ok := part["const"]; ok {
		return []any{value}
	}
	choices, _ := part["enum"].([]any)
	return choices
}

func typeOf(value any) string {
	switch value := value.(type) {
	case nil:
		return "null"
	case bool:
		return "boolean"
	case string:
		return "string"
	case []any:
		return "array"
	case json.Number:
		if strings.ContainsAny(value.String(), ".eE") {
			return "number"
		}
		return "integer"
	}
	return "object"
}

func hasType(part schema, name string) bool {
	if names, ok := part["type"].([]any); ok {
		return slices.Contains(names, any(name))
	}
	return part["type"] == name
}

// jsonOf encodes a part of a schema, which was decoded from JSON and so has that form.
func jsonOf(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		return ""
	}
	return string(text)
}
