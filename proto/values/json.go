package values

import (
	"encoding/base64"
	"encoding/json"
	"math"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"time"
)

// MarshalJSON is what ToJSON gives.
func (s Scalar) MarshalJSON() ([]byte, error) { return appendJSON(nil, s) }

// MarshalJSON is what ToJSON gives.
func (a Array) MarshalJSON() ([]byte, error) { return appendJSON(nil, a) }

// MarshalJSON is what ToJSON gives.
func (a Arrow) MarshalJSON() ([]byte, error) { return appendJSON(nil, a) }

// MarshalJSON is what ToJSON gives.
func (m Marker) MarshalJSON() ([]byte, error) { return appendJSON(nil, m) }

// MarshalJSON is what ToJSON gives.
func (e Ext) MarshalJSON() ([]byte, error) { return appendJSON(nil, e) }

// MarshalJSON is what ToJSON gives.
func (m Map) MarshalJSON() ([]byte, error) { return appendJSON(nil, m) }

// maxListed is up to how many elements an array is written out.
const maxListed = 1 << 20

func appendJSON(b []byte, v any) ([]byte, error) {
	switch v := v.(type) {
	case nil:
		return append(b, "null"...), nil
	case bool:
		return strconv.AppendBool(b, v), nil
	case int64:
		return strconv.AppendInt(b, v, 10), nil
	case float32:
		return appendFloat(b, float64(v), 32), nil
	case float64:
		return appendFloat(b, v, 64), nil
	case string:
		return appendString(b, v), nil
	case []any:
		return appendList(b, v)
	case Tuple:
		return appendList(b, v)
	case Set:
		return appendList(b, v)
	case FrozenSet:
		return appendList(b, v)
	case Map:
		return appendMap(b, v)
	case Array:
		return appendArray(b, v)
	}
	return appendOther(b, v)
}

func appendOther(b []byte, v any) ([]byte, error) {
	switch v := v.(type) {
	case []byte:
		return appendBase64(b, v), nil
	case ByteArray:
		return appendBase64(b, v), nil
	case *big.Int:
		return appendBigInt(b, v)
	case time.Time:
		b, err := appendRFC3339(append(b, '"'), v)
		return append(b, '"'), err
	case Clock:
		return appendString(b, v.rfc3339()), nil
	case time.Duration:
		return appendFloat(b, v.Seconds(), 64), nil
	case complex64:
		return appendComplex(b, complex128(v)), nil
	case complex128:
		return appendComplex(b, v), nil
	case Arrow:
		return appendTagged(b, "$arrow", base64.StdEncoding.EncodeToString(v.IPC))
	case Marker:
		return appendMarker(b, v)
	case Scalar:
		return appendScalar(b, v)
	case Ext:
		if v.Code == codeText { // lone surrogates that Go can't hold
			return appendString(b, string(v.Data)), nil
		}
		return appendTagged(b, "$ext", []any{int64(v.Code), v.Data})
	}
	if text, ok := textOf(v); ok {
		return appendString(b, text), nil
	}
	switch v.(type) {
	case int, int8, int16, int32:
		return strconv.AppendInt(b, reflect.ValueOf(v).Int(), 10), nil
	case uint, uint8, uint16, uint32, uint64:
		return strconv.AppendUint(b, reflect.ValueOf(v).Uint(), 10), nil
	}
	more, err := json.Marshal(v) // what a program put into one of our types
	return append(b, more...), err
}

// appendFloat writes a float of size bits as encoding/json does, and what JSON hasn't as text. A float without
// a fraction gets one, so that FromJSON reads it as a float again.
func appendFloat(b []byte, f float64, size int) []byte {
	switch {
	case math.IsNaN(f):
		return append(b, `"NaN"`...)
	case f > math.MaxFloat64:
		return append(b, `"Infinity"`...)
	case f < -math.MaxFloat64:
		return append(b, `"-Infinity"`...)
	case math.Signbit(f):
		b, f = append(b, '-'), -f
	}
	switch {
	case f == 0:
		return append(b, "0.0"...)
	case f < 1e-6 || f >= 1e21:
		return strconv.AppendFloat(b, f, 'e', -1, size)
	}
	b, ok := appendFixed(b, f, size)
	if ok {
		return b
	}
	b = strconv.AppendFloat(b, f, 'f', -1, size)
	if f == math.Trunc(f) {
		b = append(b, ".0"...)
	}
	return b
}

func appendBase64(b, data []byte) []byte {
	b = slices.Grow(b, base64.StdEncoding.EncodedLen(len(data))+len(`"",`))
	return append(base64.StdEncoding.AppendEncode(append(b, '"'), data), '"')
}

func appendList(b []byte, items []any) ([]byte, error) {
	return appendEach(b, len(items), func(b []byte, i int) ([]byte, error) { return appendJSON(b, items[i]) })
}

func appendEach(b []byte, n int, element func([]byte, int) ([]byte, error)) (_ []byte, err error) {
	b = append(b, '[')
	for i := range n {
		if i > 0 {
			b = append(withRoom(b), ',')
		}
		if b, err = element(b, i); err != nil {
			return nil, atIndex(err, i)
		}
	}
	return append(b, ']'), nil
}

// appendBigInt writes an int. It writes a huge int as an extension, since decimal takes
// time that grows faster than its length.
func appendBigInt(b []byte, n *big.Int) ([]byte, error) {
	if n.BitLen() > 3*maxDigits {
		sign := byte(0)
		if n.Sign() < 0 {
			sign = 1
		}
		return appendJSON(b, Ext{codeBigInt, append([]byte{sign}, n.Bytes()...)})
	}
	return n.Append(b, 10), nil
}

func appendComplex(b []byte, c complex128) []byte {
	b = appendFloat(append(b, `{"real":`...), real(c), 64)
	b = appendFloat(append(b, `,"imag":`...), imag(c), 64)
	return append(b, '}')
}

func appendMarker(b []byte, m Marker) ([]byte, error) {
	entries := Map{{"type", m.Type}, {"why", m.Why}}
	if m.Repr != "" {
		entries = append(entries, Entry{"repr", m.Repr})
	}
	return appendTagged(b, "$marker", entries)
}

func appendScalar(b []byte, s Scalar) ([]byte, error) {
	if d, raw, ok := element(s); ok {
		if listed, err := appendElement(b, d, raw); err == nil {
			return listed, nil
		}
	}
	data, err := Encode(s)
	if err != nil {
		return nil, err
	}
	code, payload, err := newReader(data, 0).ext()
	if err != nil {
		return nil, err
	}
	return appendJSON(b, Ext{code, payload})
}

func appendArray(b []byte, a Array) ([]byte, error) {
	d, err := a.check()
	if err != nil {
		return nil, err
	}
	if len(a.Data)/d.size <= maxListed && a.listable() {
		if d, err = d.resolved(a.Data); err == nil {
			if listed, err := appendElements(b, d, a.Shape, a.Data); err == nil {
				return listed, nil
			}
		}
	}
	return appendTagged(b, "$array", Map{{"dtype", a.DType}, {"shape", anyInts(a.Shape)}, {"data", a.Data}})
}

func appendElements(b []byte, d dtype, shape []int, data []byte) ([]byte, error) {
	if len(shape) == 0 {
		return appendElement(b, d, data)
	}
	if shape[0] == 0 {
		return append(b, "[]"...), nil
	}
	stride := len(data) / shape[0]
	return appendEach(b, shape[0], func(b []byte, i int) ([]byte, error) {
		return appendElements(b, d, shape[1:], data[i*stride:(i+1)*stride])
	})
}

// appendElement writes one element of an array; it's an error where Go or JSON has nothing like it.
func appendElement(b []byte, d dtype, data []byte) ([]byte, error) {
	switch {
	case d.is('f', 8):
		return appendFloat(b, math.Float64frombits(d.order.Uint64(data)), 64), nil
	case d.is('f', 4):
		return appendFloat(b, float64(math.Float32frombits(d.order.Uint32(data))), 32), nil
	case d.is('i', 8):
		return strconv.AppendInt(b, int64(d.order.Uint64(data)), 10), nil //nolint:gosec // two's complement
	}
	v, err := d.value(data)
	if err != nil {
		return nil, err
	}
	if t, ok := v.(NaiveTime); ok {
		if err := checkYear(t.Time.Year()); err != nil {
			return nil, err
		}
	}
	return appendJSON(b, v)
}

func anyInts(ints []int) []any {
	out := make([]any, len(ints))
	for i, n := range ints {
		out[i] = int64(n)
	}
	return out
}
