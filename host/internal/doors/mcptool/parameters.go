package mcptool

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// Parameter is a parameter of a prompt or a resource. MCP passes their arguments as texts.
type Parameter struct {
	Name        string
	Description string
	Required    bool
	Choices     []string // of an enum or a bool

	takes      tooltypes.TextType // without NonFinite, since the arguments travel as JSON
	takesEmpty bool

	otherChoices []string   // those of an enum that are no texts, and that no text among them resembles
	item         *Parameter // of a list
}

// Parameters lists a tool's parameters in the order of their declaration, in which some clients fill them.
func Parameters(t driver.Tool) (all []Parameter) {
	input := InputSchema(t)
	properties, _ := input["properties"].(schema)
	required, _ := input["required"].([]any)
	for name, property := range properties {
		own, _ := property.(schema)
		p := Parameter{Name: name, Required: slices.Contains(required, any(name))}
		p.Description, _ = own["description"].(string)
		p.read(own)
		all = append(all, p)
	}
	places := placesOf(t)
	slices.SortFunc(all, func(a, b Parameter) int { return cmp.Compare(places[a.Name], places[b.Name]) })
	return all
}

func (p *Parameter) read(part schema) {
	options, isUnion := part["anyOf"].([]any)
	for _, option := range options {
		inner, _ := option.(schema)
		p.read(inner)
	}
	takesAnything := !isUnion && part["type"] == nil && part["$ref"] == nil && part["oneOf"] == nil
	isText := takesAnything || hasType(part, "string")
	p.takes.Text = p.takes.Text || isText
	p.takesEmpty = p.takesEmpty || (isText && allowsEmpty(part))
	p.takes.Bool = p.takes.Bool || hasType(part, "boolean")
	p.takes.Number = p.takes.Number || hasType(part, "integer") || hasType(part, "number")
	if items, isList := part["items"].(schema); isList {
		p.item = cmp.Or(p.item, &Parameter{})
		p.item.read(items)
	}
	p.readChoices(part)
}

// allowsEmpty reports whether the empty text is among the values of a schema for texts.
func allowsEmpty(part schema) bool {
	if choices := choicesOf(part); len(choices) > 0 {
		return slices.Contains(choices, any(""))
	}
	return part["format"] == nil && part["pattern"] == nil && (part["minLength"] == nil || jsonOf(part["minLength"]) == "0")
}

func (p *Parameter) readChoices(part schema) {
	choices := choicesOf(part)
	for _, choice := range choices {
		if _, isText := choice.(string); !isText && !slices.Contains(choices, any(jsonOf(choice))) {
			p.otherChoices = append(p.otherChoices, jsonOf(choice))
		}
	}
	if len(choices) == 0 && hasType(part, "boolean") {
		choices = []any{true, false}
	}
	for _, choice := range choices {
		text, isText := choice.(string)
		if !isText {
			text = jsonOf(choice)
		}
		p.Choices = append(p.Choices, text)
	}
}

// placesOf numbers the properties in the order of the schema's text.
func placesOf(t driver.Tool) map[string]int {
	var root map[string]json.RawMessage
	_ = json.Unmarshal([]byte(t.InputSchema), &root) // A malformed schema has no properties.
	d := json.NewDecoder(strings.NewReader(string(root["properties"])))
	places := map[string]int{}
	_, err := d.Token()
	for err == nil && d.More() {
		key, _ := d.Token() // Decode fails too if this has failed.
		name, _ := key.(string)
		places[name] = len(places)
		err = d.Decode(new(json.RawMessage))
	}
	return places
}
