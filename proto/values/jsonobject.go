package values

import (
	"bytes"
	"hash/maphash"
	"math/bits"
	"strconv"
)

// A jsonMember says where a jsonWriter has read and written an entry of a map.
type jsonMember struct {
	key              int // in the data
	name, value, end int // in the JSON
}

// object writes the entries of a map that has been entered, unless that has failed. It writes an object, and turns that
// into pairs if a key has no name, or two keys have the same name.
func (w *jsonWriter) object(entries entryList, err error) error {
	if err != nil {
		return err
	}
	defer w.leave()
	start, first, areNamed := len(w.out), len(w.members), true
	w.out = append(w.out, '{')
	for i := range entries.n {
		if entries.arePairs {
			if err := w.pair(i); err != nil {
				return err
			}
		}
		if i > 0 {
			w.out = append(withRoom(w.out), ',')
		}
		isNamed, err := w.member()
		if err != nil {
			return err
		}
		areNamed = areNamed && isNamed
	}
	w.out = append(w.out, '}')
	members := w.members[first:]
	w.members = w.members[:first]
	if areNamed && !w.hasRepeats(members) {
		return nil
	}
	return w.toPairs(start, members)
}

// member writes an entry, and reports whether its key has a name.
func (w *jsonWriter) member() (isNamed bool, err error) {
	m := jsonMember{key: w.at, name: len(w.out)}
	if isNamed, err = w.name(); err != nil {
		return false, err
	}
	w.out = append(w.out, ':')
	m.value = len(w.out)
	if err := w.value(); err != nil {
		key, _ := w.keyAt(m) // It has been read before.
		return false, within(err, keyText(key))
	}
	m.end = len(w.out)
	w.members = append(w.members, m)
	return isNamed, nil
}

// name writes a key as the name of a member, and reports whether it has one.
func (w *jsonWriter) name() (bool, error) {
	if w.peek() == kindString {
		return true, w.str()
	}
	if n, ok := w.int(); ok {
		w.out = append(strconv.AppendInt(append(w.out, '"'), n, 10), '"')
		return true, nil
	}
	key, err := w.parser().any()
	if err != nil {
		return false, err
	}
	name, ok := jsonName(key)
	w.out = appendString(w.out, name)
	return ok, nil
}

func (w *jsonWriter) keyAt(m jsonMember) (any, error) {
	return parser{newReader(w.data[m.key:], w.depth), true}.any()
}

func (w *jsonWriter) nameOf(m jsonMember) []byte { return w.out[m.name:m.value] }

// hasRepeats reports whether two members have the same name.
func (w *jsonWriter) hasRepeats(members []jsonMember) bool {
	if len(members) > 24 {
		return w.hasRepeatsAmongMany(members)
	}
	for i, m := range members {
		for _, earlier := range members[:i] {
			if m.value-m.name == earlier.value-earlier.name && bytes.Equal(w.nameOf(m), w.nameOf(earlier)) {
				return true
			}
		}
	}
	return false
}

// hasRepeatsAmongMany puts the members into a hash table that needs no copies of their names.
func (w *jsonWriter) hasRepeatsAmongMany(members []jsonMember) bool {
	seed, slots := maphash.MakeSeed(), make([]int, 2<<bits.Len(uint(len(members)))) // each is 1 + a member's index
	mask := uint64(len(slots) - 1)                                                  //nolint:gosec // it's positive
	for i, m := range members {
		at := maphash.Bytes(seed, w.nameOf(m)) & mask
		for ; slots[at] != 0; at = (at + 1) & mask {
			if bytes.Equal(w.nameOf(m), w.nameOf(members[slots[at]-1])) {
				return true
			}
		}
		slots[at] = 1 + i
	}
	return false
}

// toPairs turns the object at start into {"$map": [[key, value], …]}. It copies the values' JSON: to convert them again would
// double the time with each level of such maps.
func (w *jsonWriter) toPairs(start int, members []jsonMember) error {
	pairs, err := appendEach([]byte(`{"$map":`), len(members), func(b []byte, i int) ([]byte, error) {
		key, err := w.keyAt(members[i])
		if err == nil {
			b, err = appendJSON(append(b, '['), key)
		}
		return append(append(append(b, ','), w.out[members[i].value:members[i].end]...), ']'), err
	})
	w.out = append(append(w.out[:start], pairs...), '}')
	return err
}
