package config

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// readNode reads a knob's value.
func (r *reader) readNode(f found, n *yaml.Node) (any, error) {
	switch {
	case n.Kind == yaml.ScalarNode:
		text, err := r.expand(n.Value)
		if err != nil {
			return nil, err
		}
		return f.knob.readIn(text, f.unit)
	case n.Kind == yaml.SequenceNode && (f.knob.Kind == Ints || f.knob.Kind == Texts):
		return r.readList(f.knob, n)
	case n.Kind == yaml.MappingNode && f.knob.isMap():
		return r.readMap(f.knob, n)
	}
	return nil, fmt.Errorf("want %s, not %s", f.knob.Kind.withArticle(), shape(n))
}

func shape(n *yaml.Node) string {
	switch n.Kind {
	case yaml.SequenceNode:
		return "a list"
	case yaml.MappingNode:
		return "a map"
	case yaml.DocumentNode, yaml.ScalarNode, yaml.AliasNode:
	}
	return "a value like " + strconv.Quote(clip(n.Value))
}

// readList reads a list of scalars.
func (r *reader) readList(k *Knob, n *yaml.Node) (any, error) {
	texts := []string{}
	for _, item := range n.Content {
		text, err := r.scalar(item)
		if err != nil {
			return nil, err
		}
		texts = append(texts, text)
	}
	if k.Kind == Texts {
		for _, text := range texts {
			if err := plainText(text); err != nil {
				return nil, err
			}
		}
		return texts, k.allow(texts, "")
	}
	ints := []int{}
	for _, text := range texts {
		i, err := parseInt(text)
		if err != nil {
			return nil, err
		}
		ints = append(ints, i)
	}
	return ints, k.allow(ints, strings.Join(texts, ", "))
}

// readMap reads a map from names to scalars, or to any values.
func (r *reader) readMap(k *Knob, n *yaml.Node) (any, error) {
	texts, counts, lines := map[string]string{}, map[string]int{}, map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		if key.Kind != yaml.ScalarNode {
			return nil, fmt.Errorf("the key at line %d isn't a plain name", key.Line)
		}
		if first, twice := lines[key.Value]; twice {
			return nil, fmt.Errorf("%s is given twice, at line %d and at line %d", clip(key.Value), first, key.Line)
		}
		text, err := r.element(k, n.Content[i+1])
		if err == nil && k.Kind == Counts {
			counts[key.Value], err = parseInt(text)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", clip(key.Value), err)
		}
		if c, _ := utf8.DecodeRuneInString(text); c > unicode.MaxASCII && inQuotes(text) {
			r.warn(r.at(key), k.Name, "the typographic quotes belong to the value of %s; if they shouldn't, write straight ones", clip(key.Value))
		}
		texts[key.Value] = text
		lines[key.Value] = key.Line
	}
	if k.Kind == Counts {
		return counts, k.allow(counts, "a value")
	}
	return texts, k.allow(texts, "")
}

// element reads a value of a map.
func (r *reader) element(k *Knob, n *yaml.Node) (string, error) {
	n = resolve(n)
	if k.Kind == ValueMap && n.Kind != yaml.ScalarNode {
		return r.json(n)
	}
	return r.scalar(n)
}

func (r *reader) scalar(n *yaml.Node) (string, error) {
	n = resolve(n)
	if n.Kind != yaml.ScalarNode {
		return "", fmt.Errorf("want a plain value at line %d, not %s", n.Line, shape(n))
	}
	return r.expand(n.Value)
}
