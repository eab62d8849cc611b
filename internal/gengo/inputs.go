package gengo

import (
	"cmp"
	"net/url"
	"slices"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// inputs has the types that tools take, by their identity. They are known before any type is declared, since one
// Go type may serve for a result too.
type inputs map[string][]*tooltypes.Type

func inputsOf(methods []*method) inputs {
	found := inputs{}
	for _, m := range methods {
		eachInput(m.types, found.add)
	}
	return found
}

// eachInput visits each type inside a tool's arguments and chunks once.
func eachInput(types *tooltypes.Signature, visit func(*tooltypes.Type)) {
	seen := map[*tooltypes.Type]bool{}
	var walk func(*tooltypes.Type)
	walk = func(t *tooltypes.Type) {
		t = t.Resolved()
		if seen[t] {
			return
		}
		seen[t] = true
		visit(t)
		for _, part := range t.Parts() {
			walk(part)
		}
	}
	for _, part := range types.Args.Parts() {
		walk(part)
	}
	if types.Input != nil {
		walk(types.Input)
	}
}

// add notes t under the identity of its Go type, which for a union is that of its options other than None.
func (in inputs) add(t *tooltypes.Type) {
	if t.Kind == tooltypes.Union {
		options, _ := t.Options()
		t = unionOf(options)
	}
	key := identity(t)
	in[key] = append(in[key], t)
}

// keyMarks returns the parts of a tag that say from which other keys field i of t is read. The first field also says
// whether unknown keys are ignored.
func keyMarks(t *tooltypes.Type, i int, taken []*tooltypes.Type) (marks []string) {
	for _, key := range otherKeys(t, i, taken) {
		marks = append(marks, "alias="+url.QueryEscape(key))
	}
	if class := slices.IndexFunc(taken, hasClash); class >= 0 {
		field := taken[class].Fields[i]
		marks = append(marks, "name="+url.QueryEscape(cmp.Or(field.Name, field.Key)))
	}
	if i == 0 && ignoresKeys(t, taken) {
		marks = append(marks, "open")
	}
	return marks
}

// hasClash reports whether the worker reads a field by a name that is another field's key.
func hasClash(t *tooltypes.Type) bool {
	return slices.ContainsFunc(t.Fields, func(f tooltypes.Field) bool { return slices.Contains(f.Synonyms, f.Name) && hasKey(t, f.Name) })
}

func hasKey(t *tooltypes.Type, key string) bool {
	return slices.ContainsFunc(t.Fields, func(f tooltypes.Field) bool { return f.Key == key })
}

// otherKeys lists the keys from which field i of t is read besides its own: its alias in a result, and its synonyms
// in each class that tools take as t. A key belongs to the field that has it as its own.
func otherKeys(t *tooltypes.Type, i int, taken []*tooltypes.Type) []string {
	var all, keys []string
	for _, class := range taken {
		all = append(all, class.Fields[i].Synonyms...)
	}
	for _, key := range append(all, t.Fields[i].Alias) {
		if key != "" && !hasKey(t, key) && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return keys
}
