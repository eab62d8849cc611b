package values

import (
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
)

type textEntry struct {
	key   string
	value any
}

// stringMap writes entries sorted by their keys.
func (e *encoder) stringMap(m map[string]any) error {
	start := len(e.members)
	defer e.dropMembers(start)
	for key, value := range m {
		if !utf8.ValidString(key) {
			return e.mapping(planOf(reflect.TypeFor[map[string]any]()), reflect.ValueOf(m))
		}
		e.members = append(e.members, textEntry{key, value})
	}
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	members := e.members[start:]
	slices.SortFunc(members, func(a, b textEntry) int { return strings.Compare(a.key, b.key) })
	e.buf = appendMapLen(e.buf, len(members))
	for _, member := range members {
		if err := e.entry(member.key, member.value); err != nil {
			return err
		}
	}
	return nil
}

func (e *encoder) dropMembers(start int) {
	clear(e.members[start:])
	e.members = e.members[:start]
}

func (e *encoder) entry(key string, v any) error {
	e.buf = appendStr(e.buf, key)
	return within(e.encode(v), key)
}

// A mapSorter holds a copy of a Go map's entries while they are sorted and written.
type mapSorter struct {
	keys, values reflect.Value // slices
	encoded      keyList
}

// sorterFor returns a sorter with the entries of the map v.
func (p *plan) sorterFor(v reflect.Value) *mapSorter {
	s, _ := p.sorters.Get().(*mapSorter)
	if s == nil {
		s = &mapSorter{keys: reflect.New(reflect.SliceOf(p.key.t)).Elem(), values: reflect.New(reflect.SliceOf(p.elem.t)).Elem()}
	}
	n := v.Len()
	s.keys.Grow(n)
	s.keys.SetLen(n)
	s.values.Grow(n)
	s.values.SetLen(n)
	it := v.MapRange()
	for i := 0; i < n && it.Next(); i++ {
		s.keys.Index(i).SetIterKey(it)
		s.values.Index(i).SetIterValue(it)
	}
	return s
}

func (p *plan) release(s *mapSorter) {
	s.keys.Clear()
	s.keys.SetLen(0)
	s.values.Clear()
	s.values.SetLen(0)
	s.encoded.reset()
	p.sorters.Put(s)
}

// mapping writes the entries of a Go map, sorted by their encoded keys.
func (e *encoder) mapping(p *plan, v reflect.Value) error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	s := p.sorterFor(v)
	defer p.release(s)
	key, elem := p.key.plan(), p.elem.plan()
	keyAt := func(i int) any { return s.keys.Index(i).Interface() }
	for i := range s.keys.Len() {
		if err := s.encoded.add(e.depth, key, s.keys.Index(i)); err != nil {
			return within(err, "key")
		}
	}
	if err := s.encoded.sort(keyAt); err != nil {
		return err
	}
	return e.entries(&s.encoded, func(i int) error {
		if err := elem.encode(e, elem, s.values.Index(i)); err != nil {
			return within(err, keyText(keyAt(i)))
		}
		return nil
	})
}

// orderedMap writes entries in their order. A Map may have a key twice on purpose, but not by what is opaque in it.
func (e *encoder) orderedMap(m Map) error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	var keys keyList
	for _, entry := range m {
		if err := keys.addAny(e.depth, entry.Key); err != nil {
			return within(err, "key")
		}
	}
	if keys.out.hid {
		sorted := keyList{out: keys.out, spans: slices.Clone(keys.spans)}
		if err := sorted.sort(func(i int) any { return m[i].Key }); err != nil {
			return err
		}
	}
	return e.entries(&keys, func(i int) error {
		if err := e.encode(m[i].Value); err != nil {
			return within(err, keyText(m[i].Key))
		}
		return nil
	})
}

// entries writes a map whose values value writes. It uses msgpack's map type if [isNativeKey] holds for every key,
// otherwise the extension codeMap.
func (e *encoder) entries(keys *keyList, value func(i int) error) error {
	if !keys.hasForeign {
		e.buf = appendMapLen(e.buf, len(keys.spans))
		return e.keyed(keys, value)
	}
	return e.nested(codeMap, func() error {
		e.buf = appendArrayLen(e.buf, len(keys.spans))
		return e.keyed(keys, value)
	})
}

func (e *encoder) keyed(keys *keyList, value func(i int) error) error {
	for _, span := range keys.spans {
		e.buf = withRoom(e.buf)
		if keys.hasForeign {
			e.buf = appendArrayLen(e.buf, 2)
		}
		e.buf = append(e.buf, keys.at(span)...)
		if err := value(span.entry); err != nil {
			return err
		}
	}
	return nil
}

// set writes the items of a set. Opaque items may travel alike, as a map's keys may.
func (e *encoder) set(items []any) error {
	if err := e.list(items); err != nil || !e.hid {
		return err
	}
	keys := keyList{out: encoder{depth: e.depth}}
	for _, item := range items {
		if err := keys.out.encode(item); err != nil {
			return err
		}
		keys.note()
	}
	return keys.sort(func(i int) any { return items[i] })
}
