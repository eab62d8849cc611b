package tooltypes

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/proto/values"
)

// gap is a part of a value that no declared field or type of a tool takes.
type gap struct {
	path     string
	severity severity
	format   string // a sentence with %s for the path
}

type severity uint8

const (
	undeclared severity = iota + 1 // a key among a struct's further ones
	ignored                        // a key that no field reads; a class that isn't pydantic's refuses it
	refused
)

const (
	notRead  = "the tool doesn't read %.200s"
	notTaken = "the tool doesn't take the value of %.200s"
	lacking  = "the job lacks %.200s"
)

// gapsOf lists the gaps of a decoded value. It takes a value that pydantic might convert, such as the text of a number.
func gapsOf(value any, t *Type) []gap { return reading{}.value("", value, t) }

// reading has the gaps of each struct so far. The options of nested unions would otherwise take exponential time.
type reading map[structAt][]gap

type structAt struct {
	path string
	t    *Type
}

// value gives the gaps for the option of a type that fits best.
func (r reading) value(path string, value any, t *Type) []gap {
	options, isNullable := t.Options()
	if value == nil && isNullable {
		return nil
	}
	var fitting [][]gap
	for _, option := range options {
		if gaps, fits := r.option(path, value, option); fits {
			fitting = append(fitting, gaps)
		}
	}
	if len(fitting) == 0 {
		return []gap{{path, refused, notTaken}}
	}
	return slices.MinFunc(fitting, func(a, b []gap) int { return cmp.Or(refusalsIn(a)-refusalsIn(b), len(a)-len(b)) })
}

func refusalsIn(gaps []gap) (count int) {
	for _, g := range gaps {
		if g.severity == refused {
			count++
		}
	}
	return count
}

// option reports whether a value is of a type's kind, and gives the gaps inside it.
func (r reading) option(path string, value any, t *Type) (gaps []gap, fits bool) {
	entries, isMap := entriesOf(value)
	items, isList := itemsOf(value)
	switch {
	case t.Kind == Struct && isMap:
		return r.fields(path, entries, t), true
	case t.Kind == Map && isMap:
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			gaps = append(gaps, r.value(path+"."+key, entries[key], t.Of[1])...)
		}
		return gaps, true
	case isList:
		return r.items(path, items, t)
	}
	return nil, takesWhole(t, value, isMap)
}

func (r reading) fields(path string, entries map[string]any, t *Type) (gaps []gap) {
	if known, ok := r[structAt{path, t}]; ok {
		return known
	}
	isGiven := func(key string) bool { _, ok := entries[key]; return ok }
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		at := path + "." + key
		switch f, isRead := t.readerOf(key, isGiven); {
		case isRead:
			gaps = append(gaps, r.value(at, entries[key], f.Type)...)
		case t.Rest != nil:
			gaps = append(append(gaps, gap{at, undeclared, notRead}), r.value(at, entries[key], t.Rest)...)
		default:
			gaps = append(gaps, gap{at, ignored, notRead})
		}
	}
	for _, f := range t.Fields {
		if f.Default == Required && !slices.ContainsFunc(f.keys(), isGiven) {
			gaps = append(gaps, gap{path + "." + f.Key, refused, lacking})
		}
	}
	r[structAt{path, t}] = gaps
	return gaps
}

func (r reading) items(path string, items []any, t *Type) (gaps []gap, fits bool) {
	types := t.Of
	switch {
	case t.Kind == List:
		types = slices.Repeat(t.Of, len(items))
	case t.Kind == Struct && t.Ordered:
		types = t.Parts()
	case t.Kind != Tuple:
		return nil, !isPlain(t.Kind)
	}
	if len(items) > len(types) || (t.Kind == Tuple && len(items) < len(types)) {
		return nil, false
	}
	for i, item := range items {
		gaps = append(gaps, r.value(path+"["+strconv.Itoa(i)+"]", item, types[i])...)
	}
	return gaps, true
}

// isPlain reports whether the values of a kind are known here. Any other kind, such as a time or an image, has several forms.
func isPlain(kind string) bool {
	return slices.Contains([]string{Str, "int", "float", "bool", List, Tuple, Map, Struct, Enum}, kind)
}

// takesWhole reports whether a type may take a value whose parts it doesn't describe.
func takesWhole(t *Type, value any, isMap bool) bool {
	switch v := value.(type) {
	case nil:
		return t.Kind == Any
	case string:
		return takesText(t, v)
	case bool, int64, uint64:
		return takesNumber(t, fmt.Sprint(v), true)
	case float64:
		return takesNumber(t, fmt.Sprint(v), v == math.Trunc(v))
	}
	return !isMap || !isPlain(t.Kind)
}

func takesText(t *Type, text string) bool {
	switch t.Kind {
	case Enum:
		return t.hasMember(text)
	case "int", "float":
		_, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		return err == nil
	}
	return t.Kind == Str || t.Kind == "bool" || !isPlain(t.Kind)
}

func takesNumber(t *Type, text string, isWhole bool) bool {
	switch t.Kind {
	case Enum:
		return t.hasMember(text)
	case "int", "bool":
		return isWhole
	}
	return t.Kind == "float" || !isPlain(t.Kind)
}

func (t *Type) hasMember(text string) bool {
	return t.Flags || slices.ContainsFunc(t.Members, func(m Member) bool { return m.Value == text || m.Name == text })
}

func entriesOf(value any) (map[string]any, bool) {
	pairs, ok := value.(values.Map)
	if !ok {
		entries, ok := value.(map[string]any)
		return entries, ok
	}
	entries := make(map[string]any, len(pairs))
	for _, pair := range pairs {
		entries[fmt.Sprint(pair.Key)] = pair.Value
	}
	return entries, true
}

func itemsOf(value any) ([]any, bool) {
	switch v := value.(type) {
	case []any:
		return v, true
	case values.Tuple:
		return v, true
	case values.Set:
		return v, true
	case values.FrozenSet:
		return v, true
	}
	return nil, false
}
