package values

import (
	"encoding/binary"
	"encoding/json"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"time"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// leafEncoder returns how one of the types that aren't what their kind says is written, and nil for any other type.
func leafEncoder(t reflect.Type) encodeFunc {
	switch t {
	case reflect.TypeFor[time.Time]():
		return encodeAs((*encoder).time)
	case reflect.TypeFor[NaiveTime]():
		return encodeAs((*encoder).naiveTime)
	case reflect.TypeFor[Date]():
		return encodeAs((*encoder).date)
	case reflect.TypeFor[Clock]():
		return encodeAs(func(e *encoder, c Clock) error { return e.ext(codeClock, []byte(c.String())) })
	case reflect.TypeFor[time.Duration]():
		return encodeAs((*encoder).duration)
	case reflect.TypeFor[Decimal]():
		return encodeAs((*encoder).decimal)
	case reflect.TypeFor[UUID]():
		return encodeAs((*encoder).uuid)
	case reflect.TypeFor[*big.Int]():
		return encodeAs((*encoder).bigInt)
	case reflect.TypeFor[big.Int]():
		return encodeAs(func(e *encoder, n big.Int) error { return e.bigInt(&n) })
	case reflect.TypeFor[Ext]():
		return encodeAs(func(e *encoder, x Ext) error { return e.ext(x.Code, x.Data) })
	case reflect.TypeFor[json.Number]():
		return encodeAs((*encoder).jsonNumber)
	case reflect.TypeFor[json.RawMessage]():
		return encodeAs((*encoder).json)
	}
	return containerEncoder(t)
}

// containerEncoder is leafEncoder for this package's containers.
func containerEncoder(t reflect.Type) encodeFunc {
	switch t {
	case reflect.TypeFor[Tuple]():
		return encodeAs(func(e *encoder, v Tuple) error { return e.nested(codeTuple, func() error { return e.list(v) }) })
	case reflect.TypeFor[Set]():
		return encodeAs(func(e *encoder, v Set) error { return e.nested(codeSet, func() error { return e.set(v) }) })
	case reflect.TypeFor[FrozenSet]():
		return encodeAs(func(e *encoder, v FrozenSet) error { return e.nested(codeFrozenSet, func() error { return e.set(v) }) })
	case reflect.TypeFor[ByteArray]():
		return encodeAs(func(e *encoder, v ByteArray) error { return e.ext(codeByteArray, v) })
	case reflect.TypeFor[Map]():
		return encodeAs((*encoder).orderedMap)
	case reflect.TypeFor[Array]():
		return encodeAs((*encoder).array)
	case reflect.TypeFor[Scalar]():
		return encodeAs((*encoder).scalar)
	case reflect.TypeFor[Arrow]():
		return encodeAs((*encoder).arrow)
	case reflect.TypeFor[Table]():
		return encodeAs((*encoder).table)
	case reflect.TypeFor[Marker]():
		return encodeAs((*encoder).marker)
	}
	return nil
}

// ext writes an extension of the parts, one after the other.
func (e *encoder) ext(code int8, parts ...[]byte) error {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	if size > math.MaxUint32 {
		return faultf("%d bytes are too many", size)
	}
	e.buf = appendExtHead(e.buf, code, size)
	for _, part := range parts {
		e.raw(part)
	}
	return nil
}

// ext8Head is the size of the head of most extensions.
const ext8Head = 3

// nested writes an extension whose content write adds to the buffer.
func (e *encoder) nested(code int8, write func() error) error {
	start, inParts := len(e.buf), e.inParts
	e.buf, e.inParts = append(e.buf, make([]byte, ext8Head)...), false
	if err := write(); err != nil {
		return err
	}
	size := len(e.buf) - start - ext8Head
	if size > math.MaxUint32 {
		return faultf("%d bytes are too many", size)
	}
	var head [maxHead]byte
	e.buf, e.inParts = setHead(e.buf, start, ext8Head, appendExtHead(head[:0], code, size)), inParts
	return nil
}

func (e *encoder) time(t time.Time) error {
	var room [128]byte
	text, err := appendDateTime(room[:0], t)
	e.buf = append(appendExtHead(e.buf, codeDateTime, len(text)), text...)
	return err
}

func (e *encoder) naiveTime(n NaiveTime) error {
	var room [32]byte
	_, offset := n.Time.Zone()
	text, err := appendLocal(room[:0], n.Time, offset)
	e.buf = append(appendExtHead(e.buf, codeDateTime, len(text)), text...)
	return err
}

func (e *encoder) date(d Date) error {
	var room [dateSize]byte
	text := appendDate(room[:0], d)
	e.buf = append(appendExtHead(e.buf, codeDate, len(text)), text...)
	return checkYear(d.Year)
}

func (e *encoder) duration(d time.Duration) error {
	e.buf = appendDuration(appendExtHead(e.buf, codeDuration, 12), d)
	return nil
}

func (e *encoder) decimal(d Decimal) error {
	e.buf = append(appendExtHead(e.buf, codeDecimal, len(d)), d...)
	return checkDecimal(string(d))
}

func (e *encoder) uuid(u UUID) error {
	e.buf = append(appendExtHead(e.buf, codeUUID, len(u)), u[:]...)
	return nil
}

func (e *encoder) bytes(b []byte) error {
	e.buf = appendSize(e.buf, msgpcode.Bin8, len(b))
	e.raw(b)
	return nil
}

// string writes text; what isn't UTF-8 goes as an extension.
func (e *encoder) string(s string) error {
	b := appendStr(e.buf, s)
	if !isUTF8(b[len(b)-len(s):]) {
		return e.ext(codeText, escapeBytes(s))
	}
	e.buf = b
	return nil
}

func (e *encoder) complex(c complex128) error {
	b := binary.BigEndian.AppendUint64(nil, math.Float64bits(real(c)))
	return e.ext(codeComplex, binary.BigEndian.AppendUint64(b, math.Float64bits(imag(c))))
}

func (e *encoder) bigInt(n *big.Int) error {
	switch {
	case n == nil:
		return e.encode(nil)
	case n.IsInt64():
		return e.encode(n.Int64())
	case n.IsUint64():
		return e.encode(n.Uint64())
	}
	sign := byte(0)
	if n.Sign() < 0 {
		sign = 1
	}
	return e.ext(codeBigInt, append([]byte{sign}, n.Bytes()...))
}

// jsonNumber writes a JSON number: an int of any size, or a float.
func (e *encoder) jsonNumber(n json.Number) error {
	v, err := parseNumber(string(n))
	if err != nil {
		return err
	}
	return e.encode(v)
}

// maxDigits bounds the time that reading or writing a number in decimal takes.
const maxDigits = 10_000

func parseNumber(s string) (any, error) {
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		return n, nil
	}
	if len(s) > maxDigits {
		return nil, faultf("a number of %d digits is too long", len(s))
	}
	if n, ok := new(big.Int).SetString(s, 10); ok {
		return n, nil
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil {
		return nil, errNoFloat(s)
	}
	return f, nil
}

func errNoFloat(text string) error {
	return faultf("%q is no number that a float64 holds", text[:min(len(text), 64)])
}

func (e *encoder) json(raw json.RawMessage) error {
	if len(raw) == 0 {
		return e.encode(nil)
	}
	s := jsonScanner{encoder: e, text: raw}
	return s.document()
}

func (e *encoder) array(a Array) error {
	if _, err := a.check(); err != nil {
		return err
	}
	head := appendArrayLen(appendStr(appendArrayLen(make([]byte, 0, 32), 3), a.DType), len(a.Shape))
	for _, n := range a.Shape {
		head = appendInt(head, int64(n))
	}
	// bin 32 whatever the size, as Python writes it.
	head = binary.BigEndian.AppendUint32(append(head, msgpcode.Bin32), uint32(len(a.Data))) //nolint:gosec // ext checks the length
	return e.ext(a.Kind.code(), head, a.Data)
}

func (e *encoder) scalar(s Scalar) error {
	if d, err := parseDType(s.DType); err != nil || d.size != len(s.Data) {
		return faultf("%d bytes are no scalar of dtype %q", len(s.Data), s.DType)
	}
	return e.nested(codeScalar, func() error { return e.list([]any{s.DType, s.Data}) })
}

func (e *encoder) arrow(a Arrow) error { return e.ext(codeArrow, []byte{a.kind()}, a.IPC) }

func (a Arrow) kind() byte {
	if a.Batch {
		return 'B'
	}
	return 'T'
}

func (e *encoder) marker(m Marker) error {
	entries := Map{{"type", m.Type}}
	if m.Why != "" {
		entries = append(entries, Entry{"why", m.Why})
	}
	if m.Repr != "" {
		entries = append(entries, Entry{"repr", m.Repr})
	}
	return e.nested(codeMarker, func() error { return e.orderedMap(entries) })
}
