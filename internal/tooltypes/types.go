package tooltypes

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// The kinds of types that have parts, and those with a meaning of their own. Any other kind names a scalar.
const (
	Any    = "any"
	None   = "none"
	Str    = "str"
	List   = "list"
	Tuple  = "tuple"
	Map    = "map"
	Union  = "union"
	Array  = "array"
	Enum   = "enum"
	Struct = "struct"
	Ref    = "ref"
	Image  = "image"
	Frame  = "frame"
)

// The values of [Field.Default].
const (
	Required      = ""
	DefaultNone   = "none"
	DefaultEmpty  = "empty"  // a container without items
	DefaultAbsent = "absent" // no value is known, as for an optional key of a TypedDict
	DefaultOther  = "other"
)

// maxRank is the most dimensions that numpy allows.
const maxRank = 64

// Source is what a host says of a tool.
type Source struct {
	Types                     string // empty: the JSON Schemas stand in
	InputSchema, OutputSchema string
	Stream, TakesChunks       bool
}

// Signature has the types of one tool.
type Signature struct {
	Args    *Type   `json:"args"`
	Input   *Type   `json:"input,omitempty"` // of the caller's chunks; nil: the tool takes none
	Result  *Type   `json:"result"`          // for a stream, of each chunk
	Structs []*Type `json:"structs,omitempty"`
	IsFake  bool    `json:"is_fake,omitempty"` // see [OfFake]
}

// Type is the type of a value as it travels in msgpack.
type Type struct {
	Kind    string   `json:"kind"`
	Name    string   `json:"name,omitempty"` // of a class
	Doc     string   `json:"doc,omitempty"`
	Of      []*Type  `json:"of,omitempty"`    // the items, the key and the value, or the options
	Rank    int      `json:"rank,omitempty"`  // of an array; 0: the hint has no shape
	Sizes   []int    `json:"sizes,omitempty"` // of an array's dimensions; 0: any
	Flags   bool     `json:"flags,omitempty"` // an enum's members can be combined
	Ref     int      `json:"ref,omitempty"`   // the index in Signature.Structs
	Fields  []Field  `json:"fields,omitempty"`
	Rest    *Type    `json:"rest,omitempty"`    // of a struct's other keys; nil: it has none
	Ordered bool     `json:"ordered,omitempty"` // the struct may come as a tuple
	Closed  bool     `json:"closed,omitempty"`  // an unknown key is refused; a worker says so only of Signature.Input
	Members []Member `json:"members,omitempty"`

	target *Type // what Ref leads to
}

// Field is a field of a struct, or an argument.
type Field struct {
	Key      string   `json:"key"`
	Name     string   `json:"name,omitempty"`     // in Python, if Key is an alias
	Alias    string   `json:"alias,omitempty"`    // the other key that a dict in a result may have
	Synonyms []string `json:"synonyms,omitempty"` // the other keys that the worker reads, the preferred one first
	Type     *Type    `json:"type"`
	Default  string   `json:"default,omitempty"`
	Doc      string   `json:"doc,omitempty"`
}

// Member is a value of an enum.
type Member struct {
	Name  string `json:"name,omitempty"`
	Value string `json:"value"` // a number is in decimal
}

// Read gives a tool's types. In the result every type has the parts that its kind needs.
func Read(from Source) (*Signature, error) {
	s := &Signature{}
	if from.Types == "" {
		s = fromSchemas(from)
	} else if err := json.Unmarshal([]byte(from.Types), s); err != nil {
		return nil, fmt.Errorf("its types can't be read: %w", err)
	}
	if !s.every(s.link) || s.Args.Kind != Struct {
		return nil, errors.New("its types are malformed")
	}
	return s, nil
}

// OfFake writes the types of a Go function that stands in for a Python tool in a test. [Misfits] compares only
// its streams, because a Go type doesn't say which of several Python types it stands for. The text is empty if
// the schemas can't be read.
func OfFake(from Source) string {
	s, err := Read(from)
	if err != nil {
		return ""
	}
	s.IsFake = true
	text, _ := json.Marshal(s) // A Signature always has an encoding.
	return string(text)
}

// Bare writes the types without the names and the texts that [Misfits] doesn't need.
func Bare(from Source) (string, error) {
	s, err := Read(from)
	if err != nil {
		return "", err
	}
	s.every(func(t *Type) bool {
		t.Name, t.Doc = "", ""
		for i := range t.Fields {
			t.Fields[i].Name, t.Fields[i].Doc, t.Fields[i].Synonyms = "", "", nil
		}
		for i, m := range t.Members {
			if m.Name == m.Value {
				t.Members[i].Name = ""
			}
		}
		return true
	})
	text, err := json.Marshal(s)
	return string(text), err
}

// Resolved gives the struct that a reference leads to, and any other type as it is.
func (t *Type) Resolved() *Type {
	if t.Kind == Ref {
		return t.target
	}
	return t
}

// Options lists the resolved types that a value may have besides None, and reports whether it may be None.
func (t *Type) Options() (options []*Type, nullable bool) {
	if t.Kind == None {
		return nil, true
	}
	if t.Kind != Union {
		return []*Type{t.Resolved()}, false
	}
	for _, option := range t.Of {
		inner, none := option.Options()
		options, nullable = append(options, inner...), nullable || none
	}
	return options, nullable
}

// Parts lists the types that are directly inside t.
func (t *Type) Parts() []*Type {
	parts := slices.Clone(t.Of)
	for _, f := range t.Fields {
		parts = append(parts, f.Type)
	}
	if t.Rest != nil {
		parts = append(parts, t.Rest)
	}
	return parts
}

// every reports whether each type is there and passes the test.
func (s *Signature) every(test func(*Type) bool) bool {
	left := append([]*Type{s.Args, s.Result}, s.Structs...)
	if s.Input != nil {
		left = append(left, s.Input)
	}
	for len(left) > 0 {
		t := left[0]
		if t == nil || !test(t) {
			return false
		}
		left = append(left[1:], t.Parts()...)
	}
	return true
}

// link resolves a reference, and reports whether t is well-formed.
func (s *Signature) link(t *Type) bool {
	switch t.Kind {
	case Ref:
		if t.Ref >= 0 && t.Ref < len(s.Structs) {
			t.target = s.Structs[t.Ref]
		}
		return t.target != nil && t.target.Kind == Struct
	case List, Enum:
		return len(t.Of) == 1
	case Map:
		return len(t.Of) == 2
	case Array:
		return len(t.Of) <= 1 && t.Rank >= 0 && t.Rank <= maxRank
	}
	return true
}
