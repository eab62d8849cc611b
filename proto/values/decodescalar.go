package values

import (
	"encoding"
	"reflect"
	"time"
)

// scalarDecoder chooses how a type without parts is read.
func scalarDecoder(t reflect.Type) decodeFunc {
	if read := leafDecoder(t); read != nil {
		return read
	}
	switch t.Kind() { //nolint:exhaustive // the others are rare
	case reflect.Bool:
		return decoder.boolean
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return decoder.signed
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return decoder.unsigned
	case reflect.Float32, reflect.Float64:
		return decoder.float
	case reflect.String:
		if !reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) {
			return decoder.str
		}
	}
	return decoder.converted
}

// leafDecoder returns nil for a type that has no extension of its own, or a rare one.
func leafDecoder(t reflect.Type) decodeFunc {
	switch t {
	case reflect.TypeFor[time.Time]():
		return decodeExt(codeDateTime, func(data []byte) (time.Time, bool) {
			t, _, err := parseDateTime(data)
			return t, err == nil
		})
	case reflect.TypeFor[NaiveTime]():
		return decodeExt(codeDateTime, func(data []byte) (NaiveTime, bool) {
			t, isNaive, err := parseDateTime(data)
			return NaiveTime{t}, isNaive && err == nil
		})
	case reflect.TypeFor[Date]():
		return decodeExt(codeDate, dateOf)
	case reflect.TypeFor[time.Duration]():
		return decodeExt(codeDuration, func(data []byte) (time.Duration, bool) {
			d, fits, _ := parseDuration(data)
			return d, fits
		})
	case reflect.TypeFor[Decimal]():
		return decodeExt(codeDecimal, func(data []byte) (Decimal, bool) { return Decimal(data), isDecimal(data) })
	case reflect.TypeFor[UUID]():
		return decodeExt(codeUUID, func(data []byte) (u UUID, ok bool) { return u, len(data) == copy(u[:], data) && len(data) == len(u) })
	}
	return nil
}

// decodeExt makes the decodeFunc of a type that an extension stands for. If parse refuses the data,
// [decoder.converted] says why.
func decodeExt[T any](code int8, parse func([]byte) (T, bool)) decodeFunc {
	return func(d decoder, p *plan, k kind, v reflect.Value) error {
		start := d.at
		if data, ok := d.extOf(code); ok {
			if value, ok := parse(data); ok {
				setTo(v, value)
				return nil
			}
		}
		d.at = start
		return d.converted(p, k, v)
	}
}

// setTo sets a variable of type T, without a copy of the value on the heap.
func setTo[T any](v reflect.Value, value T) {
	to, _ := reflect.TypeAssert[*T](v.Addr())
	*to = value
}

func (d decoder) boolean(p *plan, k kind, v reflect.Value) error {
	if k != kindBool {
		return d.converted(p, k, v)
	}
	v.SetBool(d.bool())
	return nil
}

func (d decoder) signed(p *plan, k kind, v reflect.Value) error {
	n, size := intAt(d.data[d.at:])
	if size == 0 || v.OverflowInt(n) {
		return d.converted(p, k, v)
	}
	d.at += size
	v.SetInt(n)
	return nil
}

func (d decoder) unsigned(p *plan, k kind, v reflect.Value) error {
	n, size := intAt(d.data[d.at:])
	if size == 0 || n < 0 || v.OverflowUint(uint64(n)) {
		return d.converted(p, k, v)
	}
	d.at += size
	v.SetUint(uint64(n))
	return nil
}

func (d decoder) float(p *plan, k kind, v reflect.Value) error {
	f, size := floatAt(d.data[d.at:])
	var narrow float32
	if size == 0 || (v.Kind() == reflect.Float32 && !setReal(f, &narrow)) {
		return d.converted(p, k, v)
	}
	d.at += size
	v.SetFloat(f)
	return nil
}

func (d decoder) str(p *plan, k kind, v reflect.Value) error {
	if k == kindString {
		s, err := d.string()
		v.SetString(s)
		return err
	}
	start := d.at
	if k == kindExt {
		if text, ok := d.extAsText(); ok {
			v.SetString(text)
			return nil
		}
	}
	d.at = start
	return d.converted(p, k, v)
}

// extAsText reads a decimal, a date or a UUID, which programs often keep in a string.
func (d decoder) extAsText() (string, bool) {
	code, data, err := d.ext()
	switch {
	case err != nil:
	case code == codeDecimal:
		return string(data), isDecimal(data)
	case code == codeDate:
		_, ok := dateOf(data)
		return string(data), ok
	case code == codeUUID && len(data) == len(UUID{}):
		return UUID(data).String(), true
	}
	return "", false
}
