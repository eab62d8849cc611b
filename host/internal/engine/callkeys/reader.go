package callkeys

import (
	"encoding/hex"
	"hash/maphash"
	"slices"
	"strings"
	"unicode"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/values"
)

const (
	maxResources = 8    // of one tool; further ones are ignored
	maxKeep      = 4096 // a larger keep counts as this
	maxValue     = 4096 // bytes of an argument that is part of a key
	maxLabel     = 64   // bytes of a key's values in its label
)

// seed keeps callers from choosing keys that have the same ID.
var seed = maphash.MakeSeed() //nolint:gochecknoglobals // it never changes

// ID stands for a resource and the values of its key, within this process.
type ID uint64

// Key names one object of a keyed resource.
type Key struct {
	ID       ID
	Resource string
	Keep     int    // how many objects of the resource a worker keeps; at least 1
	Values   string // for people; it's cut, and may have any bytes
}

// Reader reads the keys of one tool's calls.
type Reader struct {
	resources []resource
	arguments []string // of all resources, each once
	defaults  [][]byte // of arguments, as msgpack; nil: none is known
}

type resource struct {
	name      string
	keep      int
	isSecret  bool
	arguments []int // in Reader.arguments
}

// NewReader returns nil for a tool that takes no keyed resource.
func NewReader(tool driver.Tool) *Reader {
	hints := toolhints.KeyedResources(tool)
	if len(hints) == 0 {
		return nil
	}
	r := &Reader{}
	for _, hint := range hints[:min(len(hints), maxResources)] {
		res := resource{name: hint.Name, keep: min(max(hint.Keep, 1), maxKeep), isSecret: hint.IsSecret}
		for i, name := range hint.Arguments {
			res.arguments = append(res.arguments, r.addArgument(name, hint.Defaults[i]))
		}
		r.resources = append(r.resources, res)
	}
	return r
}

// Keys returns a key for each resource of the tool. It returns nil if the arguments are malformed, or too large to search.
func (r *Reader) Keys(payload []byte, more [][]byte) []Key {
	found, ok := findArguments(cursor{data: payload, more: more}, r.arguments)
	if !ok {
		return nil
	}
	for i := range found {
		if found[i] == nil {
			found[i] = r.defaults[i]
		}
	}
	keys := make([]Key, len(r.resources))
	for i, res := range r.resources {
		keys[i] = res.key(found)
	}
	return keys
}

// Label is the key for people, such as "model(acme, 3)". It has only printable characters.
func (k Key) Label() string { return k.Resource + "(" + strings.Map(printable, k.Values) + ")" }

func printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return unicode.ReplacementChar
}

func (r *Reader) addArgument(name string, defaultJSON []byte) (index int) {
	if i := slices.Index(r.arguments, name); i >= 0 {
		return i
	}
	packed, err := values.FromJSON(defaultJSON)
	if err != nil || len(defaultJSON) == 0 {
		packed = nil
	}
	r.arguments, r.defaults = append(r.arguments, name), append(r.defaults, packed)
	return len(r.arguments) - 1
}

func (res resource) key(found [][]byte) Key {
	var h maphash.Hash
	h.SetSeed(seed)
	_, _ = h.WriteString(res.name)
	shown := make([]byte, 0, maxLabel)
	for n, i := range res.arguments {
		text := textOf(found[i])
		maphash.WriteComparable(&h, len(text))
		_, _ = h.Write(text)
		if n > 0 {
			shown = append(shown, ", "...)
		}
		shown = append(shown, text[:min(len(text), maxLabel+1)]...)
	}
	if len(shown) > maxLabel {
		shown = append(shown[:maxLabel], "…"...)
	}
	if res.isSecret {
		shown = []byte("***")
	}
	return Key{ID: ID(h.Sum64()), Resource: res.name, Keep: res.keep, Values: string(shown)}
}

// textOf gives a scalar the same text however wide its encoding is. Any other value stands for itself, in hexadecimal.
func textOf(packed []byte) []byte {
	c := cursor{data: packed}
	h, ok := c.header()
	switch {
	case !ok:
		return nil
	case h.kind == kindText:
		return c.data
	case h.kind == kindScalar:
		if text, err := values.ToJSON(packed); err == nil {
			return text
		}
	}
	return hex.AppendEncode(nil, packed)
}
