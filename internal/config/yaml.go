package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/snakepit-go/snakepit/internal/userfile"
)

// MaxFile is how large a configuration may be, in bytes.
const MaxFile = 1 << 20

// The keys at the top that are no knobs.
const (
	poolsKey      = "pools"
	poolConfigKey = "pool_config"
	nameKey       = "name"
)

// readFile reads the YAML, whichever form it has.
func (r *reader) readFile() {
	if len(r.src.YAML) == 0 {
		return
	}
	top := r.document()
	if top == nil {
		return
	}
	seen := keys{}
	var pools, legacy *yaml.Node
	for key, value := range r.pairs(top, "") {
		switch canonical(key.Value) {
		case poolsKey:
			pools = r.once(pools, key, value)
		case poolConfigKey:
			legacy = r.once(legacy, key, value)
		default:
			r.readKnob(key, value, "", "", seen)
		}
	}
	if pools != nil && legacy != nil {
		r.fault(r.at(legacy), poolConfigKey, "both pools and pool_config are given: keep pool_config for a single pool, or move its knobs into pools")
		return
	}
	r.readPools(pools)
	r.readLegacy(legacy)
}

// document parses the file and returns its top mapping, or nil if the file is empty or wrong.
func (r *reader) document() *yaml.Node {
	whole := Origin{Kind: FromFile, Name: r.src.File}
	if len(r.src.YAML) > MaxFile {
		r.fault(whole, "", "it's larger than %d KiB", MaxFile>>10)
		return nil
	}
	text, err := userfile.Text(r.src.YAML)
	if e, ok := errors.AsType[*userfile.EncodingError](err); ok {
		whole.Line = e.Line
		r.fault(whole, "", "%s", userfile.NotText)
		return nil
	}
	dec := yaml.NewDecoder(bytes.NewReader(text))
	var doc, more yaml.Node
	if err := dec.Decode(&doc); err != nil {
		if !errors.Is(err, io.EOF) { // io.EOF means that the file has only comments
			r.syntax(whole, err)
		}
		return nil
	}
	switch err := dec.Decode(&more); {
	case errors.Is(err, io.EOF):
	case err != nil:
		r.syntax(whole, err)
		return nil
	default:
		r.fault(r.at(&more), "", "a second document begins here, and a file may have only one")
		return nil
	}
	top := doc.Content[0]
	if top.Kind == yaml.ScalarNode && top.Tag == "!!null" {
		return nil
	}
	if top.Kind != yaml.MappingNode {
		r.fault(r.at(top), "", "want knobs, each as `name: value`")
		return nil
	}
	return top
}

// syntax notes an error of the YAML parser as a fault. The parser names no line for an error in the first line.
func (r *reader) syntax(whole Origin, err error) {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	whole.Line = 1
	if _, err := fmt.Sscanf(text, "line %d:", &whole.Line); err == nil {
		_, text, _ = strings.Cut(text, ": ")
	}
	r.fault(whole, "", "not YAML: %s", text)
}

func (r *reader) at(n *yaml.Node) Origin {
	return Origin{Kind: FromFile, Name: r.src.File, Line: n.Line}
}

// pairs gives the keys and values of a mapping; a key that isn't text is a fault.
func (r *reader) pairs(m *yaml.Node, path string) func(func(key, value *yaml.Node) bool) {
	return func(yield func(key, value *yaml.Node) bool) {
		for i := 0; i+1 < len(m.Content); i += 2 {
			key, value := m.Content[i], resolve(m.Content[i+1])
			if key.Kind != yaml.ScalarNode || key.Tag == "!!merge" {
				r.fault(r.at(key), path, "a key must be a plain name, and YAML's merge keys (<<) aren't supported; put the knobs that pools share at the top level")
				continue
			}
			if !yield(key, value) {
				return
			}
		}
	}
}

// resolve follows an alias. Values are never deeper than a list in a pool, so that
// aliases of aliases can't blow a small file up.
func resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// once returns a key's value. It notes a fault if the key has had a value before.
func (r *reader) once(before, key, value *yaml.Node) *yaml.Node {
	if before != nil {
		r.fault(r.at(key), key.Value, "it's given twice; the first is at line %d", before.Line)
	}
	return value
}

// keys holds the knobs that one section of the file has set, by their names in the table.
type keys map[string]setKey

type setKey struct {
	name  string
	line  int
	value any
}

// readKnob reads one key of the top or of a pool. If the key names a group and its value is a map, each entry
// of the map is read as the knob GROUP_ENTRY.
func (r *reader) readKnob(key, value *yaml.Node, prefix, pool string, seen keys) {
	name := prefix + key.Value
	f, known := r.table.find(name)
	takesMap := known && f.knob.isMap()
	mayBeGroup := value.Kind == yaml.MappingNode && !takesMap && prefix == ""
	if mayBeGroup && r.table.isGroup(canonical(name)) {
		for k, v := range r.pairs(value, name) {
			r.readKnob(k, v, name+"_", pool, seen)
		}
		if canonical(name) == sandboxKnob { // a map turns it on, even an empty one
			r.readKnob(key, &yaml.Node{Kind: yaml.ScalarNode, Value: "true", Line: key.Line}, "", pool, seen)
		}
		return
	}
	at := r.at(key)
	if r.isDeployed && canonical(name) == removedKnob { // Nobody can edit a stored bundle.
		r.warn(at, keyOf(pool, name), "%s", r.table.unknown(name))
		return
	}
	if !known {
		r.fault(at, keyOf(pool, name), "%s", r.table.unknown(name, poolsKey, poolConfigKey))
		return
	}
	if value.Kind == yaml.ScalarNode && value.Tag == "!!null" {
		return // as if it weren't there
	}
	if r.isDeployed && f.knob.Scope == OfHost && pool == "" {
		r.skipped = append(r.skipped, f.knob.Name) // Its value isn't read, since it may need variables that the node lacks.
		return
	}
	v, err := r.readNode(f, value)
	if err != nil {
		r.fault(r.at(value), keyOf(pool, name), "%v", err)
		return
	}
	if first, twice := seen[f.knob.Name]; twice {
		r.twice(first, f.knob, name, v, at)
		return
	}
	seen[f.knob.Name] = setKey{name, key.Line, v}
	r.warnOctal(f.knob, value, keyOf(pool, name))
	r.put(f.knob, pool, v, at)
}

// warnOctal says how a number with a leading zero is read: for some programs it's octal.
func (r *reader) warnOctal(k *Knob, n *yaml.Node, key string) {
	digits := strings.TrimLeft(n.Value, "0")
	hasLeadingZero := digits != "" && digits != n.Value
	looksOctal := hasLeadingZero && strings.Trim(digits, "01234567") == ""
	if k.Kind == Int && n.Kind == yaml.ScalarNode && looksOctal {
		r.warn(r.at(n), key, "%s is read as %s, and not as an octal number; write it without the zero", clip(n.Value), clip(digits))
	}
}

// twice refuses a knob that is set again in the same section, unless it's set to the same value under another
// of its names.
func (r *reader) twice(first setKey, k *Knob, name string, v any, at Origin) {
	switch {
	case first.name == name:
		r.fault(at, name, "it's given twice; the first is at line %d", first.line)
	case k.format(first.value) != k.format(v):
		r.fault(at, name, "it's another name of %s, and %s at line %d gives it a different value", k.Name, first.name, first.line)
	}
}
