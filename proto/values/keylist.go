package values

import (
	"bytes"
	"math"
	"reflect"
	"slices"
)

// A keyList has the encoded keys of one map.
type keyList struct {
	out        encoder // has written the keys, one after the other
	spans      []keySpan
	hasForeign bool // a key can't be one of a msgpack map
}

// A keySpan says where the key of an entry is.
type keySpan struct{ entry, start, end int }

func (l *keyList) reset() { *l = keyList{out: encoder{buf: l.out.buf[:0]}, spans: l.spans[:0]} }

func (l *keyList) at(span keySpan) []byte { return l.out.buf[span.start:span.end] }

// add encodes the next key of a map that lies depth containers deep.
func (l *keyList) add(depth int, p *plan, key reflect.Value) error {
	if k := key.Kind(); p.write != byKind || k == reflect.Array || k == reflect.Interface {
		return l.addAny(depth, key.Interface())
	}
	l.out.depth = depth
	if err := p.encode(&l.out, p, key); err != nil {
		return err
	}
	l.note()
	return nil
}

func (l *keyList) addAny(depth int, key any) error {
	l.out.depth = depth
	if err := l.out.key(key); err != nil {
		return err
	}
	l.note()
	return nil
}

// note adds the key that was written last.
func (l *keyList) note() {
	span := keySpan{entry: len(l.spans), end: len(l.out.buf)}
	if span.entry > 0 {
		span.start = l.spans[span.entry-1].end
	}
	l.spans = append(l.spans, span)
	l.hasForeign = l.hasForeign || !isNativeKey(l.out.buf[span.start])
}

// sort orders the keys by their bytes. It refuses keys that travel alike, because a reader would keep only one of
// their entries. It allows two NaNs, which differ for the reader too. keyOf gives an entry's key.
func (l *keyList) sort(keyOf func(entry int) any) error {
	slices.SortFunc(l.spans, func(a, b keySpan) int { return bytes.Compare(l.at(a), l.at(b)) })
	for i := 1; i < len(l.spans); i++ {
		if !bytes.Equal(l.at(l.spans[i-1]), l.at(l.spans[i])) {
			continue
		}
		if key := keyOf(l.spans[i].entry); !isNaN(key) {
			return faultf("two keys of type %T travel alike: they differ only in data that isn't exported, their address or their type; "+
				"use other keys, or give the type a MarshalText", key)
		}
	}
	return nil
}

func isNaN(key any) bool {
	v := reflect.ValueOf(key)
	return v.CanFloat() && math.IsNaN(v.Float())
}
