package toolhints

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// KeyedResource is a resource of which a worker makes one object for each key. Tools that name the same resource share
// its objects.
type KeyedResource struct {
	Name      string   `json:"resource"`
	Arguments []string `json:"arguments"` // the tool's arguments that make the key, by the names that callers send
	Keep      int      `json:"keep"`      // how many objects a worker keeps

	// Defaults has the default of each argument, or nil where the schema names none.
	Defaults []json.RawMessage `json:"-"`
	// IsSecret says that one of the arguments is a password, such as pydantic's SecretStr.
	IsSecret bool `json:"-"`
}

// KeyedResources returns the keyed resources that a tool takes. A tool with malformed hints takes none.
func KeyedResources(t driver.Tool) []KeyedResource {
	if !strings.Contains(t.InputSchema, `"`+Keyword+`"`) {
		return nil
	}
	var schema struct {
		Properties map[string]json.RawMessage `json:"properties"`
		Hints      struct {
			Keys []KeyedResource `json:"keys"`
		} `json:"x-snakepit"`
	}
	if json.Unmarshal([]byte(t.InputSchema), &schema) != nil {
		return nil
	}
	for i := range schema.Hints.Keys {
		r := &schema.Hints.Keys[i]
		for _, name := range r.Arguments {
			r.Defaults = append(r.Defaults, defaultOf(schema.Properties[name]))
			r.IsSecret = r.IsSecret || bytes.Contains(schema.Properties[name], []byte(`"password"`))
		}
	}
	return schema.Hints.Keys
}

func defaultOf(property json.RawMessage) json.RawMessage {
	var p struct {
		Default json.RawMessage `json:"default"`
	}
	if json.Unmarshal(property, &p) != nil {
		return nil
	}
	return p.Default
}
