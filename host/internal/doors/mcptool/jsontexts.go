package mcptool

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
)

// WithoutJSONTexts returns arguments in which each text with the JSON of an object or a list is replaced by that
// value, unless its parameter takes texts. It returns nil if there is no such text.
func WithoutJSONTexts(t driver.Tool, arguments json.RawMessage) json.RawMessage {
	var named map[string]json.RawMessage
	if json.Unmarshal(arguments, &named) != nil {
		return nil
	}
	root, hasChanged := jsontool.Input(t), false
	properties, _ := root["properties"].(schema)
	for name, argument := range named {
		part, isDeclared := properties[name]
		if !isDeclared {
			part = root["additionalProperties"]
		}
		if value := jsonIn(argument); value != nil && !takesText(part, root, map[string]bool{}) {
			named[name], hasChanged = value, true
		}
	}
	if !hasChanged {
		return nil
	}
	return json.RawMessage(jsonOf(named))
}

// jsonIn returns the object or the list that a text holds, or nil.
func jsonIn(argument json.RawMessage) json.RawMessage {
	var text string
	if json.Unmarshal(argument, &text) != nil {
		return nil
	}
	value := bytes.TrimSpace([]byte(text))
	if !json.Valid(value) || (value[0] != '{' && value[0] != '[') {
		return nil
	}
	return value
}

// takesText reports false only if a schema rules out all texts. followed has the references that were read already.
func takesText(given any, root schema, followed map[string]bool) bool {
	part, _ := given.(schema)
	if part["type"] != nil {
		return hasType(part, "string")
	}
	if reference, ok := part["$ref"].(string); ok {
		isNew := !followed[reference]
		followed[reference] = true
		definitions, _ := root["$defs"].(schema)
		return isNew && takesText(definitions[strings.TrimPrefix(reference, "#/$defs/")], root, followed)
	}
	options, isUnion := part["anyOf"].([]any)
	if !isUnion {
		options, isUnion = part["oneOf"].([]any)
	}
	for _, option := range options {
		if takesText(option, root, followed) {
			return true
		}
	}
	return !isUnion
}
