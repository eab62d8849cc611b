package values

import (
	"bytes"
	"reflect"
	"strings"
)

// structure reads a map into a struct, or an array into a struct that is a tuple.
func (d decoder) structure(p *plan, k kind, v reflect.Value) error {
	switch {
	case k == kindArray && p.ordered:
		return d.items(p, v)
	case k != kindMap:
		return d.converted(p, k, v)
	case p.union:
		return d.option(p, v)
	case p.byNames != nil:
		entries, err := d.peekEntries()
		if err != nil {
			return err
		}
		p = planFor(entries, p)
	}
	n, err := d.enterMap()
	if err != nil {
		return err
	}
	defer d.leave()
	return d.fields(p, v, entryList{n: n})
}

// An entryList is the entries that a reader is about to read.
type entryList struct {
	n        int
	arePairs bool // each is an array, as in a codeMap
}

func (d decoder) fields(p *plan, v reflect.Value, entries entryList) error {
	var few [32]rank
	seen := few[:min(len(few), len(p.fields))]
	if len(seen) < len(p.fields) {
		seen = make([]rank, len(p.fields))
	}
	last := -1
	for i := range entries.n {
		var err error
		if entries.arePairs {
			err = d.pair(i)
		}
		if err == nil {
			last, err = d.member(p, v, seen, last+1)
		}
		if err != nil {
			return err
		}
	}
	return d.missing(p.fields, seen)
}

// member reads one entry into a struct. Senders mostly keep the order of the fields, so it tries the field expected
// first. It returns the index of the field that it has read, or the index before expected.
func (d decoder) member(p *plan, v reflect.Value, seen []rank, expected int) (int, error) {
	if expected < len(p.fields) {
		if f := &p.fields[expected]; f.key != nil && bytes.HasPrefix(d.data[d.at:], f.key) {
			d.at += len(f.key)
			return expected, within(d.field(f, v, ownKey, &seen[expected]), f.name)
		}
	}
	start := d.at
	if d.peek() == kindString {
		name, err := d.bytes()
		if i, ok := p.byKey[string(name)]; ok && err == nil && string(name) == p.fields[i].name {
			return i, within(d.field(&p.fields[i], v, ownKey, &seen[i]), p.fields[i].name)
		}
	}
	d.at = start
	return expected - 1, d.otherMember(p, v, seen)
}

// otherMember reads an entry whose key is no field's name.
func (d decoder) otherMember(p *plan, v reflect.Value, seen []rank) error {
	key, err := d.parser().key()
	if err != nil {
		return err
	}
	i := -1
	if name, ok := key.(string); ok {
		if _, isKnown := p.byKey[name]; !isKnown && p.rest != nil {
			return d.restEntry(v.FieldByIndex(p.rest), name)
		}
		i = d.find(p, name)
	}
	switch {
	case i >= 0:
		f, name := &p.fields[i], keyText(key)
		return within(d.field(f, v, rankOf(name, f.aliases), &seen[i]), name)
	case d.rules.Strict:
		return within(faultf("there's no such field"), keyText(key))
	}
	return d.skip()
}

// field reads a field of the struct v from a key of the rank given, unless a better key has been seen.
func (d decoder) field(f *field, v reflect.Value, given rank, seen *rank) error {
	if *seen != unseen && given > *seen {
		return d.skip()
	}
	v = fieldAt(v, f.index)
	if given < *seen { // nothing stays of what another key has given
		v.SetZero()
	}
	*seen = given
	k := d.peek()
	if k == kindNil {
		d = d.forNone(f)
	}
	if f.quoted && k == kindString {
		return d.quoted(v)
	}
	return d.value(f.of.plan(), v)
}

// find returns the index of the field for a key, or -1. It looks exactly, else without regard to case. By the rule
// Complete, a name from a tag must have the same case, since Python's x and X are two fields.
func (d decoder) find(p *plan, name string) int {
	if i, ok := p.byKey[name]; ok {
		return i
	}
	for i := range p.fields {
		if f := &p.fields[i]; strings.EqualFold(f.name, name) {
			if d.rules.Complete && f.tagged {
				break
			}
			return i
		}
	}
	return -1
}

// fieldAt finds a field, and makes the embedded pointers on the way.
func fieldAt(v reflect.Value, index []int) reflect.Value {
	v = v.Field(index[0])
	for _, i := range index[1:] {
		v = target(v).Field(i)
	}
	return v
}

// restEntry reads a value into a struct's map for other keys.
func (d decoder) restEntry(rest reflect.Value, key string) error {
	p := planOf(rest.Type().Elem())
	element := reflect.New(p.t).Elem()
	if err := d.value(p, element); err != nil {
		return within(err, key)
	}
	if rest.IsNil() {
		rest.Set(reflect.MakeMap(rest.Type()))
	}
	rest.SetMapIndex(reflect.ValueOf(key), element)
	return nil
}

// items reads an array into the fields of a struct that is a tuple.
func (d decoder) items(p *plan, v reflect.Value) error {
	n, err := d.enterArray()
	if err != nil {
		return err
	}
	defer d.leave()
	if n != len(p.fields) {
		return faultf("expected a tuple of %d items, got %d", len(p.fields), n)
	}
	for i := range p.fields {
		f := &p.fields[i]
		if err := d.value(f.of.plan(), fieldAt(v, f.index)); err != nil {
			return atIndex(err, i)
		}
	}
	return nil
}

// option reads a map into that option of a union whose constants the map has.
func (d decoder) option(p *plan, v reflect.Value) error {
	entries, err := d.peekEntries()
	if err != nil {
		return err
	}
	v.SetZero()
	for i := range p.fields {
		if f := &p.fields[i]; hasConstants(entries, pointedTo(f.of.t)) {
			return d.value(f.of.plan(), fieldAt(v, f.index))
		}
	}
	return faultf("the value has the tag of no option of %s", v.Type())
}

// peekEntries returns the keys of the next value, a map, and leaves that value unread. A key has its value if that
// is a text, and else nil. The result is nil if a key is no text.
func (d decoder) peekEntries() (map[string]any, error) {
	start := d.at
	n, err := d.enterMap()
	if err != nil {
		return nil, err
	}
	defer d.leave()
	entries := make(map[string]any, min(n, firstCap))
	for range n {
		key, value, err := d.peekEntry()
		if err != nil {
			return nil, err
		}
		name, isText := key.(string)
		if !isText {
			entries = nil
			break
		}
		entries[name] = value
	}
	d.at = start
	return entries, nil
}

func (d decoder) peekEntry() (key, text any, err error) {
	if key, err = d.parser().key(); err != nil {
		return nil, nil, err
	}
	if d.peek() == kindString {
		text, err = d.parser().key()
	} else {
		err = d.skip()
	}
	if err != nil {
		return nil, nil, within(err, keyText(key))
	}
	return key, text, nil
}
