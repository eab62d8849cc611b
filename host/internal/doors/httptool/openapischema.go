package httptool

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// isDefinition marks a schema that is a class already, until normalize removes the mark.
const isDefinition = "x-definition"

// fileTitle names the component of snakepit.File, since generated clients have a type File of their own.
const fileTitle = "NamedFile"

func titleOfDefinition(name string, schema object) string {
	if isNamedFile(schema) {
		return fileTitle
	}
	title, _ := schema["title"].(string)
	return cmp.Or(title, name)
}

// titleOfInline returns the name of a class or an enum that is written where it's used, or "".
func titleOfInline(part object, enums map[string]string) string {
	title, _ := part["title"].(string)
	members, _ := part["enum"].([]any)
	switch {
	case part[isDefinition] != nil:
		return ""
	case members != nil:
		return enums[membersKey(members)]
	case part["properties"] != nil:
		return titleOfDefinition(title, part)
	}
	return ""
}

// enumNames returns the names of a tool's enums by their membersKey. Its schemas don't have them.
func enumNames(s *tooltypes.Signature) map[string]string {
	names := map[string]string{}
	for left := append([]*tooltypes.Type{s.Args, s.Result}, s.Structs...); len(left) > 0; {
		t := left[0]
		left = append(left[1:], t.Parts()...)
		if t.Kind == tooltypes.Enum && t.Name != "" {
			var members []any
			for _, m := range t.Members {
				members = append(members, m.Value)
			}
			names[membersKey(members)] = t.Name
		}
	}
	return names
}

// fieldNames returns the names that the fields of a tool's class have in Python, whatever their aliases are.
func fieldNames(s *tooltypes.Signature, title string) (names []string) {
	for _, t := range s.Structs {
		if t.Name != title {
			continue
		}
		for _, f := range t.Fields {
			names = append(names, cmp.Or(f.Name, f.Key))
		}
	}
	return names
}

func membersKey(members []any) string {
	var texts []string
	for _, m := range members {
		texts = append(texts, fmt.Sprint(m))
	}
	slices.Sort(texts)
	return fmt.Sprintf("%q", texts)
}

// normalize rewrites what generators drop or misread.
func normalize(part object) {
	delete(part, "title") // generators would name a type after it
	delete(part, isDefinition)
	delete(part, toolhints.Keyword)
	if kinds, ok := part["type"].([]any); ok && part["anyOf"] == nil && part["properties"] == nil && part["items"] == nil {
		var options []any
		for _, kind := range kinds {
			option := object{"type": kind}
			giveItems(option)
			options = append(options, option)
		}
		part["anyOf"] = options
		delete(part, "type")
	}
	if members, ok := part["enum"].([]any); ok && part["type"] == nil {
		typeEnum(part, members)
	}
	giveItems(part)
	if part["contentEncoding"] == "base64" && part["format"] == nil {
		part["format"] = "byte"
	}
	if part["format"] == "decimal" && part["pattern"] == nil {
		part["pattern"] = `^[+-]?(([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]{1,6})?|NaN|Infinity)$`
	}
}

// describeOtherForms adds what an argument's schema leaves to its description.
func describeOtherForms(part object) {
	if part["format"] == "decimal" && part["type"] == "string" {
		text := object{}
		for _, key := range []string{"type", "format", "pattern"} {
			text[key] = part[key]
			delete(part, key)
		}
		part["anyOf"] = []any{text, object{"type": "number"}}
	}
	if description, _ := part["description"].(string); strings.HasPrefix(description, "pandas.DataFrame:") {
		part["anyOf"] = []any{object{"type": "object"}, object{"type": "array", "items": object{"type": "object"}}}
	}
}

// loosenTuple describes a tuple as a list of its length, since validators of answers fail on prefixItems.
func loosenTuple(part object) {
	items, _ := part["prefixItems"].([]any)
	if len(items) == 0 || part["maxItems"] == nil {
		return
	}
	delete(part, "prefixItems")
	items = slices.CompactFunc(items, reflect.DeepEqual)
	part["items"] = items[0]
	if len(items) > 1 {
		part["items"] = object{"anyOf": items}
	}
}

func giveItems(part object) {
	_, hasItems := part["items"].(object)
	switch {
	case part["type"] != "array" || hasItems:
	case part["prefixItems"] != nil && part["maxItems"] != nil:
		delete(part, "items")
	default:
		part["items"] = object{}
	}
}

// typeEnum gives an enum its type, or makes it a union of enums that each have one.
func typeEnum(part object, members []any) {
	var options []any
	for _, kind := range []string{"string", "integer", "number", "boolean", "array", "object", "null"} {
		some := slices.DeleteFunc(slices.Clone(members), func(m any) bool { return typeOf(m) != kind })
		if len(some) == len(members) {
			part["type"] = kind
			return
		}
		if len(some) > 0 {
			options = append(options, object{"type": kind, "enum": some})
		}
	}
	part["anyOf"] = options
	delete(part, "enum")
}

func typeOf(value any) string {
	switch v := value.(type) {
	case string:
		return "string"
	case bool:
		return "boolean"
	case json.Number:
		if strings.ContainsAny(string(v), ".eE") {
			return "number"
		}
		return "integer"
	case []any:
		return "array"
	case nil:
		return "null"
	}
	return "object"
}
