package values

import (
	"encoding"
	"fmt"
	"math/big"
	"reflect"
	"time"
)

// isOurs reports whether a struct type is a value by itself, and doesn't travel as a map.
func isOurs(t reflect.Type) bool {
	switch t {
	case reflect.TypeFor[time.Time](), reflect.TypeFor[big.Int](), reflect.TypeFor[NaiveTime](), reflect.TypeFor[Date](),
		reflect.TypeFor[Clock](), reflect.TypeFor[Marker](), reflect.TypeFor[Arrow](), reflect.TypeFor[Ext](),
		reflect.TypeFor[Array](), reflect.TypeFor[Scalar](), reflect.TypeFor[Table]():
		return true
	}
	return false
}

// assignTo sets *out to a value of any kind, where it fits exactly.
func assignTo[T any](got any, out *T) error { return assign(got, reflect.ValueOf(out).Elem()) }

// assign sets a variable to a value that was read, where it fits without loss.
func assign(got any, v reflect.Value) error {
	if got == nil {
		setNil(planOf(v.Type()), v)
		return nil
	}
	g := reflect.ValueOf(got)
	if g.Type() != v.Type() && readsItself(v.Type()) {
		return assignSelf(got, v)
	}
	if g.Type().AssignableTo(v.Type()) {
		v.Set(g)
		return nil
	}
	if v.Kind() == reflect.Pointer {
		return assignPointer(got, v)
	}
	if d, b, ok := element(got); ok {
		return d.assign(b, v)
	}
	if done, err := assignText(got, v); done {
		return err
	}
	return assignKind(got, v)
}

// assignPointer sets a pointer to a new variable, or to nil for numpy's NaT.
func assignPointer(got any, v reflect.Value) error {
	p := reflect.New(v.Type().Elem())
	v.Set(p)
	err := assign(got, p.Elem())
	if isMissing(err) {
		v.SetZero()
		return nil
	}
	return err
}

// assignText sets a variable that reads itself from text. It reports false if v is no such
// variable, or if got isn't text.
func assignText(got any, v reflect.Value) (done bool, err error) {
	if !v.CanAddr() || (isOurs(v.Type()) && v.Type() != reflect.TypeFor[time.Time]()) {
		return false, nil
	}
	if _, isText := got.(string); !isText && isOurs(v.Type()) {
		return false, nil
	}
	u, ok := v.Addr().Interface().(encoding.TextUnmarshaler)
	text, isText := textOf(got)
	if !ok || !isText {
		return false, nil
	}
	if err := u.UnmarshalText([]byte(text)); err != nil {
		return true, faultf("%v", err)
	}
	return true, nil
}

// textOf is the text of values that are text, or whose layout is.
func textOf(got any) (string, bool) {
	switch got := got.(type) {
	case string:
		return got, true
	case Decimal:
		return string(got), true
	case time.Time:
		return got.Format(time.RFC3339Nano), true
	case UUID:
		return got.String(), true
	case NaiveTime:
		return got.String(), true
	case Date:
		return got.String(), true
	case Clock:
		return got.String(), true
	}
	return "", false
}

func assignKind(got any, v reflect.Value) error {
	switch v.Kind() { //nolint:exhaustive // nothing fits the others
	case reflect.Bool:
		if b, ok := got.(bool); ok {
			v.SetBool(b)
			return nil
		}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return assignInt(got, v)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return assignUint(got, v)
	case reflect.Float32, reflect.Float64:
		return assignFloat(got, v)
	case reflect.Complex64, reflect.Complex128:
		return assignComplex(got, v)
	case reflect.String:
		if s, ok := textOf(got); ok {
			v.SetString(s)
			return nil
		}
	case reflect.Slice, reflect.Array:
		return assignSequence(got, v)
	case reflect.Struct:
		return assignStruct(got, v)
	}
	return mismatch(got, v)
}

func mismatch(got any, v reflect.Value) error {
	if m, ok := got.(Marker); ok {
		return faultf("a %s couldn't travel: %s", m.Type, m.Why)
	}
	return faultf("expected %s, got %s", nameOf(v.Type()), describe(got))
}

// describe names a value as its sender would.
func describe(got any) string {
	switch got := got.(type) {
	case string:
		return fmt.Sprintf("the string %q", got[:min(len(got), 32)])
	case []byte:
		return "bytes"
	case []any:
		return "an array"
	case Tuple:
		return "a tuple"
	case Set, FrozenSet:
		return "a set"
	case map[string]any, Map:
		return "a map"
	case Array:
		return fmt.Sprintf("an array of shape %v", got.Shape[:min(len(got.Shape), 8)])
	case *big.Int:
		return fmt.Sprintf("an int of %d bits", got.BitLen())
	case bool, int64, uint64, float32, float64, Scalar:
		return fmt.Sprint(got)
	case time.Time, NaiveTime:
		return "a datetime"
	case time.Duration:
		return "a timedelta"
	case Ext:
		if got.Code == codeText {
			return "a text with lone surrogates that Go can't tell from other text"
		}
	}
	return fmt.Sprintf("a %T", got)
}

// nameOf names a Go type for error messages, in words that need no knowledge of Go.
func nameOf(t reflect.Type) string {
	switch t.Kind() { //nolint:exhaustive // the others have Go's names
	case reflect.Struct, reflect.Map:
		if !isOurs(t) {
			return "a map"
		}
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "true or false"
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return "bytes"
		}
		return "an array"
	}
	return t.String()
}

func assignSequence(got any, v reflect.Value) error {
	switch got := got.(type) {
	case []byte:
		return assignBytes(got, v)
	case ByteArray:
		return assignBytes(got, v)
	case Array:
		return assignArray(got, v)
	}
	g := reflect.ValueOf(got)
	if g.Kind() != reflect.Slice || !isSequence(v.Type()) {
		return mismatch(got, v)
	}
	return fill(planOf(v.Type()), v, g.Len(), func(i int, element reflect.Value) error { return assign(g.Index(i).Interface(), element) })
}

func assignBytes(b []byte, v reflect.Value) error {
	if v.Type().Elem().Kind() != reflect.Uint8 {
		return mismatch(b, v)
	}
	if v.Kind() == reflect.Slice {
		v.SetBytes(b)
		return nil
	}
	if v.Len() != len(b) {
		return faultf("%d bytes don't fit into %s", len(b), v.Type())
	}
	reflect.Copy(v, reflect.ValueOf(b))
	return nil
}

func assignStruct(got any, v reflect.Value) error {
	switch v.Type() {
	case reflect.TypeFor[time.Time]():
		switch got := got.(type) {
		case NaiveTime:
			v.Set(reflect.ValueOf(got.Time))
			return nil
		case Date:
			v.Set(reflect.ValueOf(got.Time()))
			return nil
		}
	case reflect.TypeFor[big.Int](), reflect.TypeFor[big.Float](), reflect.TypeFor[big.Rat]():
		if assignBig(got, v) {
			return nil
		}
	}
	if v.Type().PkgPath() == "database/sql" && v.NumField() == 2 && v.Type().Field(1).Name == "Valid" {
		v.Field(1).SetBool(true) // sql.NullString and its like: nil has left it false
		return assign(got, v.Field(0))
	}
	return mismatch(got, v)
}
