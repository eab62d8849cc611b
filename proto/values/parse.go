package values

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"math/big"
	"strings"
	"time"
)

// firstCap bounds what is allocated before elements are seen: nested arrays may
// each claim all the data that's left.
const firstCap = 256

// A parser reads values without a type to go by.
type parser struct {
	*reader
	ordered bool // every map becomes a Map
}

// parseOrdered reads exactly one value, whose maps keep their order.
func parseOrdered(data []byte) (any, error) {
	r := newReader(data, 0)
	v, err := parser{r, true}.any()
	if err != nil {
		return nil, err
	}
	return v, r.end()
}

// any reads the next value as the first table of proto/VALUES.md says.
func (p parser) any() (any, error) {
	k := p.peek()
	switch k {
	case kindInvalid:
		return nil, p.invalid()
	case kindString:
		return p.string()
	case kindBytes:
		b, err := p.bytes()
		return p.keep(b), err
	case kindArray:
		return p.list()
	case kindMap:
		return p.mapping()
	case kindExt:
		code, data, err := p.ext()
		if err != nil {
			return nil, err
		}
		return p.extension(code, data)
	case kindNil, kindBool, kindInt, kindFloat32, kindFloat64:
	}
	return p.number(k)
}

func (p parser) list() ([]any, error) {
	n, err := p.enterArray()
	if err != nil {
		return nil, err
	}
	defer p.leave()
	out := make([]any, 0, min(n, firstCap))
	for i := range n {
		v, err := p.any()
		if err != nil {
			return nil, atIndex(err, i)
		}
		out = append(out, v)
	}
	return out, nil
}

// mapping gives a Go map where every key is a string, unless the order counts.
func (p parser) mapping() (any, error) {
	start := len(p.entries)
	defer p.dropEntries(start)
	if err := p.pushMap(); err != nil {
		return nil, err
	}
	if !p.ordered {
		if m, ok := textMap(p.entries[start:]); ok {
			return m, nil
		}
	}
	return append(Map{}, p.entries[start:]...), nil
}

// entryList reads a map in its order.
func (p parser) entryList() (Map, error) {
	start := len(p.entries)
	defer p.dropEntries(start)
	err := p.pushMap()
	return append(Map{}, p.entries[start:]...), err
}

func (p parser) pushMap() error {
	n, err := p.enterMap()
	return p.pushEntries(entryList{n: n}, err)
}

// pushEntries adds to p.entries those of a map that has been entered, unless that has failed.
func (p parser) pushEntries(entries entryList, err error) error {
	if err != nil {
		return err
	}
	defer p.leave()
	for i := range entries.n {
		if entries.arePairs {
			if err := p.pair(i); err != nil {
				return err
			}
		}
		key, err := p.key()
		if err != nil {
			return within(err, "key")
		}
		v, err := p.any()
		if err != nil {
			return within(err, keyText(key))
		}
		p.entries = append(p.entries, Entry{key, v})
	}
	return nil
}

func (p parser) dropEntries(start int) {
	clear(p.entries[start:])
	p.entries = p.entries[:start]
}

// inside gives a parser for what an extension holds.
func (p parser) inside(data []byte) parser {
	return parser{newReader(data, p.depth), p.ordered}
}

// items reads an extension that is one array.
func (p parser) items(data []byte) ([]any, error) {
	outer := p.descend(data)
	if p.peek() != kindArray {
		return nil, p.ascend(outer, errNoArray())
	}
	items, err := p.list()
	return items, p.ascend(outer, err)
}

// extension gives an extension's native Go type, or an Ext where there's none.
func (p parser) extension(code int8, data []byte) (any, error) {
	switch code {
	case codeTuple:
		items, err := p.items(data)
		return Tuple(items), err
	case codeSet:
		items, err := p.items(data)
		return Set(items), err
	case codeFrozenSet:
		items, err := p.items(data)
		return FrozenSet(items), err
	case codeMap:
		return p.pairs(data)
	case codeTable:
		t, err := p.table(data, parser.any)
		if err != nil {
			return nil, err
		}
		if p.ordered {
			return t.plain(), nil
		}
		return t.untyped(), nil
	case codeNDArray, codeMemoryView, codePyArray:
		a, err := arrayView(code, data)
		a.Data = p.keep(a.Data)
		return a, err
	case codeScalar:
		return parseScalar(data)
	case codeMarker:
		return parseMarker(data)
	}
	return flat(code, data)
}

// pairs reads a codeMap. Its keys may all be strings, if one of them isn't UTF-8.
func (p parser) pairs(data []byte) (any, error) {
	m, err := p.pairList(data)
	if p.ordered || len(m) == 0 {
		return m, err
	}
	return unordered(m), err
}

// pairList reads a map that is written as an array of pairs. It's one container, as a map is.
func (p parser) pairList(data []byte) (Map, error) {
	start, outer := len(p.entries), p.descend(data)
	defer p.dropEntries(start)
	n, err := p.enterArray()
	err = p.ascend(outer, p.pushEntries(entryList{n: n, arePairs: true}, err))
	return append(Map{}, p.entries[start:]...), err
}

// The layouts below are read field by field. They hold no other values, so they count as no containers: an
// array and a marker fit wherever a number does.

// arrayView reads an array whose elements stay where they are, in data.
func arrayView(code int8, data []byte) (Array, error) {
	in := newReader(data, 0)
	n, err := in.arrayLen()
	if err != nil || n != 3 {
		return Array{}, faultf("malformed array")
	}
	a := Array{Kind: map[int8]ArrayKind{codeMemoryView: MemoryView, codePyArray: PyArray}[code]}
	name, err1 := in.string()
	shape, err2 := in.shape()
	raw, err3 := in.bytes()
	if errors.Join(err1, err2, err3, in.end()) != nil {
		return Array{}, faultf("malformed array")
	}
	a.DType, a.Shape, a.Data = name, shape, raw
	_, err = a.check()
	return a, err
}

func parseScalar(data []byte) (any, error) {
	in := newReader(data, 0)
	n, err := in.arrayLen()
	if err != nil || n != 2 {
		return nil, faultf("malformed scalar")
	}
	name, err1 := in.string()
	raw, err2 := in.bytes()
	d, err3 := parseDType(name)
	if errors.Join(err1, err2, err3, in.end()) != nil || d.size != len(raw) {
		return nil, faultf("malformed scalar")
	}
	return Scalar{name, append([]byte{}, raw...)}, nil
}

func parseMarker(data []byte) (any, error) {
	in := newReader(data, 0)
	n, err := in.mapLen()
	if err != nil {
		return nil, faultf("malformed marker")
	}
	m := Marker{Why: "no encoding"}
	for range n {
		key, err1 := in.string()
		text, err2 := in.string()
		if errors.Join(err1, err2) != nil {
			return nil, faultf("malformed marker")
		}
		switch key {
		case "type":
			m.Type = text
		case "why":
			m.Why = text
		case "repr":
			m.Repr = text
		}
	}
	return m, in.end()
}

// flat reads extensions that hold no values.
func flat(code int8, data []byte) (any, error) {
	switch code {
	case codeBigInt:
		return parseBigInt(data)
	case codeDateTime:
		return parseTime(data)
	case codeDate:
		return parseDate(data)
	case codeClock:
		return parseClock(data)
	case codeDuration:
		if d, fits, err := parseDuration(data); err != nil || fits {
			return d, err
		}
	case codeDecimal:
		return Decimal(data), checkDecimal(string(data))
	case codeUUID:
		if len(data) != 16 {
			return nil, faultf("malformed uuid")
		}
		return UUID(data), nil
	case codeComplex:
		return parseComplex(data)
	case codeText:
		if text, ok := unescapeBytes(string(data)); ok {
			return text, nil
		}
	case codeByteArray:
		return append(ByteArray{}, data...), nil
	case codeArrow:
		return parseArrow(data)
	case codeTimestamp:
		return parseTimestamp(data)
	}
	return Ext{code, append([]byte{}, data...)}, nil
}

func parseBigInt(data []byte) (*big.Int, error) {
	if len(data) == 0 || data[0] > 1 {
		return nil, faultf("malformed bigint")
	}
	n := new(big.Int).SetBytes(data[1:])
	if data[0] == 1 {
		n.Neg(n)
	}
	return n, nil
}

func parseComplex(data []byte) (complex128, error) {
	if len(data) != 16 {
		return 0, faultf("malformed complex")
	}
	return complex(math.Float64frombits(binary.BigEndian.Uint64(data)), math.Float64frombits(binary.BigEndian.Uint64(data[8:]))), nil
}

func parseArrow(data []byte) (any, error) {
	hasKind := len(data) > 0 && (data[0] == 'T' || data[0] == 'B')
	if !hasKind {
		return nil, faultf("malformed arrow")
	}
	return Arrow{Batch: data[0] == 'B', IPC: append([]byte{}, data[1:]...)}, nil
}

// parseTimestamp reads msgpack's own timestamps, of 4, 8 and 12 bytes.
func parseTimestamp(data []byte) (any, error) {
	var seconds int64
	var nanos uint32
	switch len(data) {
	case 4:
		seconds = int64(binary.BigEndian.Uint32(data))
	case 8:
		n := binary.BigEndian.Uint64(data)
		seconds, nanos = int64(n&(1<<34-1)), uint32(n>>34)
	case 12:
		nanos, seconds = binary.BigEndian.Uint32(data), int64(binary.BigEndian.Uint64(data[4:])) //nolint:gosec // two's complement
	default:
		return nil, faultf("malformed timestamp")
	}
	t := time.Unix(seconds, int64(nanos)).UTC()
	if nanos >= 1e9 || checkYear(t.Year()) != nil {
		return nil, faultf("malformed timestamp")
	}
	return t, nil
}

func checkDecimal(s string) error {
	if !isDecimal([]byte(s)) {
		return faultf("%q is no decimal", s[:min(len(s), 64)])
	}
	return nil
}

func isDecimal(text []byte) bool {
	hasDigit := false
	for _, c := range text {
		if isDigit(c) {
			hasDigit = true
		} else if c != '.' && c != 'e' && c != 'E' && c != '+' && c != '-' {
			return isSpecialDecimal(string(text))
		}
	}
	return hasDigit && (isDigit(text[0]) || len(text)-len(bytes.TrimLeft(text, "+-")) <= 1)
}

func isSpecialDecimal(text string) bool {
	switch strings.ToLower(strings.TrimRight(strings.TrimLeft(text, "+-"), "0123456789")) {
	case "nan", "snan", "inf", "infinity":
		return true
	}
	return false
}
