package jsontool

import (
	"encoding/json"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

// Schema is a JSON Schema. Its numbers are json.Number.
type Schema = map[string]any

func parse(text string) (s Schema) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	// A client's host tool may have any text, and numbers that other readers refuse.
	if json.Unmarshal([]byte(text), new(any)) != nil || d.Decode(&s) != nil || s == nil {
		return Schema{}
	}
	return s
}

// Callable reports whether one request can call a tool. That excludes the built-in tools,
// tools that take chunks, and the resources and prompts of MCP.
func Callable(t driver.Tool) bool {
	return t.InputStream == "" && !driver.IsReserved(t.Name) && toolhints.Of(t).Kind == toolhints.Tool
}

// Input returns the schema of a tool's arguments. The schema always has the type object, and properties.
func Input(t driver.Tool) Schema {
	s := parse(t.InputSchema)
	s["type"] = "object"
	if _, ok := s["properties"].(Schema); !ok {
		s["properties"] = Schema{}
	}
	return s
}

// Output describes what [Result] makes of the result, which for a stream is the list of its chunks.
func Output(t driver.Tool) Schema {
	s := parse(t.OutputSchema)
	if t.Stream {
		return Wrap(s, Schema{"type": "array", "items": s})
	}
	return s
}

// Wrap moves the definitions of inner to outer, which contains inner, and returns outer. References
// look for definitions at the root of the whole schema.
func Wrap(inner, outer Schema) Schema {
	if defs, ok := inner["$defs"]; ok {
		outer["$defs"] = defs
		delete(inner, "$defs")
	}
	return outer
}

// Walk visits every schema inside v, and then v itself. It skips defaults and examples, which are values.
func Walk(v any, visit func(Schema)) {
	if list, ok := v.([]any); ok {
		for _, item := range list {
			Walk(item, visit)
		}
	}
	s, ok := v.(Schema)
	if !ok {
		return
	}
	for key, value := range s {
		switch key {
		case "properties", "patternProperties", "$defs", "definitions":
			named, _ := value.(Schema)
			for _, part := range named {
				Walk(part, visit)
			}
		case "default", "const", "enum", "examples":
		default:
			Walk(value, visit)
		}
	}
	visit(s)
}

// Summary splits a description into its first line and the rest.
func Summary(t driver.Tool) (first, rest string) {
	first, rest, _ = strings.Cut(strings.TrimSpace(t.Description), "\n")
	return first, strings.TrimSpace(rest)
}

// GivesFile reports whether a tool's result is always bytes or a file, as [File] reads them.
func GivesFile(t driver.Tool) bool {
	s := Output(t)
	isBytes := s["contentEncoding"] == "base64"
	isFile := s["$ref"] == "#/$defs/File" && strings.Contains(t.OutputSchema, `"$file"`)
	return isBytes || isFile
}
