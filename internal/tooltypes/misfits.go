package tooltypes

import (
	"fmt"
	"slices"
	"strings"
)

// maxMisfits is how many differences are listed for a tool.
const maxMisfits = 8

// Misfits lists the differences for which a client that was generated from one version of a tool can't
// call the running version. A further optional argument, or a further field of a result, is none.
func Misfits(generated, running Source) []string {
	client, err := Read(generated)
	if err != nil {
		return []string{err.Error()}
	}
	tool, err := Read(running)
	if err != nil {
		return []string{err.Error()}
	}
	if tool.IsFake {
		return streamMisfits(generated, running, client, tool)
	}
	sent := comparison{sender: "the client", receiver: "the tool", arguments: true, known: map[[2]*Type][]string{}}
	returned := comparison{sender: "the tool", receiver: "the client", known: map[[2]*Type][]string{}}
	found := at("args", sent.values(client.Args, tool.Args))
	found = append(found, streamMisfits(generated, running, client, tool)...)
	if client.Input != nil && tool.Input != nil {
		found = append(found, at("input", sent.values(client.Input, tool.Input))...)
	}
	found = append(found, at("result", returned.values(tool.Result, client.Result))...)
	if len(found) > 0 && running.Types == "" {
		found = append(found, "its JSON Schemas were compared, which is all that an earlier SDK or host gives")
	}
	return found
}

func streamMisfits(generated, running Source, client, tool *Signature) (found []string) {
	if generated.Stream != running.Stream {
		found = append(found, "only one of the client and the tool has a stream as its result")
	}
	if (client.Input == nil) != (tool.Input == nil) {
		found = append(found, "only one of the client and the tool has a stream as its input")
	}
	return found
}

// A comparison finds what a sender may send and its receiver doesn't take. Each finding starts with its
// path below the compared types.
type comparison struct {
	sender, receiver string
	arguments        bool
	sendsSynonyms    bool                  // the sender may use each key of a field
	known            map[[2]*Type][]string // ends the recursion of structs
}

func at(path string, found []string) []string {
	var out []string
	for _, misfit := range found[:min(len(found), maxMisfits)] {
		out = append(out, path+misfit)
	}
	return out
}

func (c comparison) values(sent, taken *Type) (found []string) {
	options, sendsNone := sent.Options()
	allowed, takesNone := taken.Options()
	if slices.ContainsFunc(allowed, func(t *Type) bool { return t.Kind == Any }) {
		return nil
	}
	if sendsNone && !takesNone {
		return c.differ(sent, taken)
	}
	for _, option := range options {
		if len(allowed) == 1 {
			found = append(found, c.once(option, allowed[0])...)
		} else if !slices.ContainsFunc(allowed, func(t *Type) bool { return len(c.once(option, t)) == 0 }) {
			return []string{fmt.Sprintf(": %s may send a %s that fits none of the types that %s takes", c.sender, option, c.receiver)}
		}
	}
	return found
}

func (c comparison) once(sent, taken *Type) []string {
	pair := [2]*Type{sent, taken}
	if _, ok := c.known[pair]; !ok {
		c.known[pair] = nil
		c.known[pair] = c.option(sent, taken)
	}
	return c.known[pair]
}

func (c comparison) option(sent, taken *Type) (found []string) {
	switch {
	case sent.Kind == Enum && taken.Kind != Enum:
		return c.values(sent.Of[0], taken)
	case !sizesFit(sent.Sizes, taken.Sizes):
		return c.differ(sent, taken)
	case isWider(taken, sent):
		return nil
	case sent.Kind != taken.Kind, len(sent.Of) != len(taken.Of), max(sent.Rank, 1) != max(taken.Rank, 1):
		return c.differ(sent, taken)
	case sent.Ordered && !c.arguments && !slices.EqualFunc(sent.Fields, taken.Fields, func(a, b Field) bool { return a.Key == b.Key }):
		return []string{": the named tuple has other fields, or another order"}
	case sent.Kind == Struct:
		return append(c.sentFields(sent, taken), c.unsentFields(sent, taken)...)
	}
	for i := range sent.Of {
		found = append(found, at("[]", c.values(sent.Of[i], taken.Of[i]))...)
	}
	return append(found, c.members(sent, taken)...)
}

// isWider reports whether a type takes each value of a type of another kind, or of any dtype.
func isWider(taken, sent *Type) bool {
	narrower := map[string][]string{"float": {"int"}, Image: {"bytes"}, Frame: {List, Map}, Array: {Array, "pixels"}}
	return len(taken.Of) == 0 && slices.Contains(narrower[taken.Kind], sent.Kind)
}

// sizesFit reports whether two shapes agree in the sizes that both fix.
func sizesFit(a, b []int) bool {
	return len(a) == 0 || len(b) == 0 || slices.EqualFunc(a, b, func(m, n int) bool { return m == n || m == 0 || n == 0 })
}

func (c comparison) members(sent, taken *Type) (found []string) {
	for _, m := range sent.Members {
		if m.Name != "" && slices.ContainsFunc(taken.Members, func(o Member) bool { return o.Name == m.Name && o.Value != m.Value }) {
			found = append(found, fmt.Sprintf(": %.64q has another value", m.Name))
		}
		if !slices.ContainsFunc(taken.Members, func(o Member) bool { return o.Value == m.Value }) {
			found = append(found, fmt.Sprintf(": %s doesn't know the value %.64q", c.receiver, m.Value))
		}
	}
	return found
}

func (c comparison) sentFields(sent, taken *Type) (found []string) {
	for _, f := range sent.Fields {
		other, ok := c.readerOf(f, sent, taken)
		switch {
		case ok:
			found = append(found, at(f.path(), append(c.defaults(f, other), c.values(f.Type, other.Type)...))...)
		case c.arguments:
			found = append(found, f.path()+": the tool has no such field")
		}
	}
	if sent.Rest != nil && taken.Rest != nil {
		return append(found, at(".*", c.values(sent.Rest, taken.Rest))...)
	}
	if sent.Rest != nil && c.arguments {
		found = append(found, ": the tool takes no further keys")
	}
	return found
}

// readerOf returns the field of the receiver that gets a sent field.
func (c comparison) readerOf(f Field, sent, taken *Type) (Field, bool) {
	if !c.arguments {
		return taken.field(f.Key)
	}
	other, ok := taken.readerOf(f.Key, sent.hasField)
	if c.sendsSynonyms && slices.ContainsFunc(f.Synonyms, func(key string) bool { return !slices.Contains(other.keys(), key) }) {
		return Field{}, false
	}
	return other, ok
}

func (c comparison) defaults(sent, taken Field) []string {
	switch {
	case !c.arguments && sent.Default == DefaultAbsent && taken.Default == Required:
		return []string{": the tool may leave it out, and the client requires it"}
	case sent.Default == Required || sent.Default == taken.Default || !c.arguments:
		return nil
	case taken.Default == Required:
		return []string{": the tool requires it, and the client may leave it out"}
	case sent.Default == DefaultNone || sent.Default == DefaultEmpty: // the client says None or "no items" by leaving the field out
		return []string{": its default is no longer " + sent.Default}
	}
	return nil
}

func (c comparison) unsentFields(sent, taken *Type) (found []string) {
	for _, f := range taken.Fields {
		isSent := sent.hasField(f.Key) || (c.arguments && slices.ContainsFunc(f.Synonyms, sent.hasField))
		if !isSent && (f.Default == Required || !c.arguments) {
			found = append(found, fmt.Sprintf("%s: %s expects it, and %s has no such field", f.path(), c.receiver, c.sender))
		}
	}
	return found
}

func (c comparison) differ(sent, taken *Type) []string {
	return []string{fmt.Sprintf(": %s sends %.200s, and %s takes %.200s", c.sender, sent, c.receiver, taken)}
}

func (f Field) path() string {
	quoted := fmt.Sprintf("%.64q", f.Key)
	return "." + quoted[1:len(quoted)-1]
}

func (t *Type) field(key string) (Field, bool) {
	i := slices.IndexFunc(t.Fields, func(f Field) bool { return f.Key == key })
	if i < 0 {
		return Field{}, false
	}
	return t.Fields[i], true
}

func (t *Type) hasField(key string) bool {
	_, ok := t.field(key)
	return ok
}

// keys lists the keys that the worker reads for a field of an argument, the preferred one first.
func (f Field) keys() []string { return append([]string{f.Key}, f.Synonyms...) }

// readerOf returns the field of a struct that reads a key of an argument. A field reads the first of its keys that is given.
func (t *Type) readerOf(key string, isGiven func(string) bool) (Field, bool) {
	if f, ok := t.field(key); ok {
		return f, true
	}
	for _, f := range t.Fields {
		if first := slices.IndexFunc(f.Synonyms, isGiven); first >= 0 && f.Synonyms[first] == key && !isGiven(f.Key) {
			return f, true
		}
	}
	return Field{}, false
}

// String writes the type much as a hint in Python does.
func (t *Type) String() string {
	t = t.Resolved()
	if t.Name != "" {
		return t.Name
	}
	if t.Kind == Struct || len(t.Of)+len(t.Sizes) == 0 {
		return t.Kind
	}
	var parts []string
	for _, part := range t.Of {
		parts = append(parts, part.String())
	}
	if t.Kind == Union {
		return strings.Join(parts, " | ")
	}
	if t.Rank > 0 {
		parts = append(parts, fmt.Sprint("rank ", t.Rank))
	}
	if len(t.Sizes) > 0 {
		parts = append(parts, fmt.Sprint("sizes ", t.Sizes))
	}
	return t.Kind + "[" + strings.Join(parts, ", ") + "]"
}
