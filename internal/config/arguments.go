package config

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

const (
	// maxArguments bounds an adapter's arguments as JSON. They reach a worker as one
	// environment variable, for which Linux has 128 KiB.
	maxArguments = 64 << 10
	// maxNested bounds the depth of an argument's value.
	maxNested = 32
)

// checkArguments refuses names that no argument can have, and values that a worker can't get.
func checkArguments(v any) error {
	args, _ := v.(map[string]string)
	for _, name := range slices.Sorted(maps.Keys(args)) {
		switch {
		case name == "" || !utf8.ValidString(name) || strings.ContainsAny(name, " =\x00"):
			return fmt.Errorf("%q is no name that an argument can have: a name is UTF-8, without spaces or =", clip(name))
		case !utf8.ValidString(args[name]):
			return fmt.Errorf("the value of %s isn't UTF-8", clip(name))
		}
	}
	if size := len(ArgumentsJSON(args)); size > maxArguments {
		return fmt.Errorf("the arguments have %d bytes, and the limit is %d; give the path of a file instead", size, maxArguments)
	}
	return checkMasks(args)
}

// ArgumentsJSON returns an adapter's arguments as a JSON object of texts, or "" if there are no arguments.
// Equal arguments give equal texts.
func ArgumentsJSON(args map[string]string) string {
	if len(args) == 0 {
		return ""
	}
	text, _ := json.Marshal(args) // texts always encode
	return string(text)
}

// json writes a list or a map of a file as JSON.
func (r *reader) json(n *yaml.Node) (string, error) {
	v, err := r.nested(n, 0)
	if err != nil {
		return "", err
	}
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	err = e.Encode(v)
	return strings.TrimSpace(text.String()), err
}

func (r *reader) nested(n *yaml.Node, depth int) (any, error) {
	switch {
	case depth > maxNested:
		return nil, fmt.Errorf("it's nested deeper than %d levels", maxNested)
	case n.Kind == yaml.ScalarNode:
		return r.plainValue(n)
	case n.Kind == yaml.SequenceNode:
		list := make([]any, len(n.Content))
		for i, item := range n.Content {
			var err error
			if list[i], err = r.nested(item, depth+1); err != nil {
				return nil, err
			}
		}
		return list, nil
	case n.Kind == yaml.MappingNode:
		return r.nestedMap(n, depth)
	}
	return nil, fmt.Errorf("write the value itself at line %d, not *%s: aliases can't stand inside of an argument", n.Line, clip(n.Value))
}

func (r *reader) nestedMap(n *yaml.Node, depth int) (any, error) {
	m := make(map[string]any, len(n.Content)/2)
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		if _, twice := m[key.Value]; twice || key.Kind != yaml.ScalarNode {
			return nil, fmt.Errorf("the key at line %d isn't a plain name, or stands there twice", key.Line)
		}
		v, err := r.nested(n.Content[i+1], depth+1)
		if err != nil {
			return nil, err
		}
		m[key.Value] = v
	}
	return m, nil
}

// plainValue is a scalar with the type that YAML gives it. A number keeps its digits.
func (r *reader) plainValue(n *yaml.Node) (any, error) {
	switch n.ShortTag() {
	case "!!null":
		return nil, nil //nolint:nilnil // JSON's null
	case "!!bool":
		return strconv.ParseBool(strings.ToLower(n.Value))
	case "!!int", "!!float":
		if json.Valid([]byte(n.Value)) {
			return json.Number(n.Value), nil
		}
	}
	return r.expand(n.Value)
}
