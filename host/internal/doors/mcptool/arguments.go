package mcptool

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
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

// QueryArguments does what Arguments does for a query, in which repeats of a name or commas give a list.
func QueryArguments(t driver.Tool, query Query) (map[string]any, error) {
	parameters, single, lists := parametersByName(t), map[string]string{}, map[string][]any{}
	for name, texts := range query {
		p := parameters[name]
		if first := unescaped(texts[0]); len(texts) == 1 && (p.item == nil || p.takes.Text || isWholeList(first)) {
			single[name] = first
			continue
		}
		if p.item == nil {
			return nil, fmt.Errorf("the query has %q %d times, and that parameter takes one value", name, len(texts))
		}
		for _, text := range texts {
			lists[name] = append(lists[name], p.items(text)...)
		}
	}
	arguments := Arguments(t, single)
	for name, items := range lists {
		arguments[name] = items
	}
	return arguments, nil
}

// items reads one value of a query for a list.
func (p *Parameter) items(escaped string) (items []any) {
	if whole := unescaped(escaped); !p.item.takes.Text && json.Valid([]byte(whole)) { // such as an object with commas
		return []any{p.item.value(whole)}
	}
	for part := range strings.SplitSeq(escaped, ",") {
		items = append(items, p.item.value(unescaped(part)))
	}
	return items
}

func unescaped(text string) string {
	text, _ = url.PathUnescape(text) // Template.Values has checked the escapes.
	return text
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
	as := p.takes
	as.Text = as.Text && !slices.Contains(p.otherChoices, text)
	if as.Text {
		return text
	}
	if value, ok := as.Read(strings.TrimSpace(text)); ok {
		return value
	}
	value, _ := tooltypes.TextType{JSON: true}.Read(text) // The schema may refer to types that takes leaves out.
	return value
}
