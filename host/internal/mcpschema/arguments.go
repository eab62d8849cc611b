package mcpschema

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"github.com/snakepit-go/snakepit/host/driver"
)

// Arguments turns the texts that a prompt or a resource gets into the types of its parameters.
func Arguments(t driver.Tool, texts map[string]string) map[string]any {
	parameters, arguments := parametersByName(t), map[string]any{}
	for name, text := range texts {
		p, isKnown := parameters[name]
		switch {
		case !isKnown:
			arguments[name] = text
		case text != "" || p.Required || p.takesEmpty: // Clients send "" for a field that the user has left empty.
			arguments[name] = p.value(text)
		}
	}
	return arguments
}

// QueryArguments does what Arguments does for a query, which repeats a name for the items of a list.
func QueryArguments(t driver.Tool, query url.Values) (map[string]any, error) {
	parameters, single, lists := parametersByName(t), map[string]string{}, map[string][]any{}
	for name, texts := range query {
		p := parameters[name]
		if len(texts) == 1 && (p.item == nil || p.takesText || isWholeList(texts[0])) {
			single[name] = texts[0]
			continue
		}
		if p.item == nil {
			return nil, fmt.Errorf("the query has %q %d times, and that parameter takes one value", name, len(texts))
		}
		for _, text := range texts {
			lists[name] = append(lists[name], p.item.value(text))
		}
	}
	arguments := Arguments(t, single)
	for name, items := range lists {
		arguments[name] = items
	}
	return arguments, nil
}

func isWholeList(text string) bool {
	return text == "" || (text[0] == '[' && json.Valid([]byte(text)))
}

func parametersByName(t driver.Tool) map[string]Parameter {
	byName := map[string]Parameter{}
	for _, p := range Parameters(t) {
		byName[p.Name] = p
	}
	return byName
}

// value turns a text into JSON. A text that can't fit stays a text, which the worker refuses.
func (p *Parameter) value(text string) any {
	if p.takesText {
		return text
	}
	isJSON := json.Valid([]byte(text))
	if p.takesBool && (!p.takesNumber || !isJSON) {
		switch strings.ToLower(strings.TrimSpace(text)) {
		case "true", "yes", "on", "1":
			return true
		case "false", "no", "off", "0":
			return false
		}
	}
	if !isJSON {
		return text
	}
	return json.RawMessage(text)
}
