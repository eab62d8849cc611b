package values

import (
	"cmp"
	"fmt"
	"reflect"
)

// An enum is a type that knows its values, as the enums of a generated client do.
type enum interface{ IsMember() bool }

func isEnum(t reflect.Type) bool {
	return (t.Kind() == reflect.String || t.Kind() == reflect.Int) && t.Implements(reflect.TypeFor[enum]())
}

// holdsEnums reports whether a value of type t can have an enum inside.
func holdsEnums(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() { //nolint:exhaustive // the others have no parts
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return holdsEnums(t.Elem(), seen)
	case reflect.Map:
		return holdsEnums(t.Key(), seen) || holdsEnums(t.Elem(), seen)
	case reflect.Struct:
		for sf := range t.Fields() {
			if sf.IsExported() && holdsEnums(sf.Type, seen) {
				return true
			}
		}
	}
	return isEnum(t)
}

// checkMembers refuses a decoded value that has an unknown value for an enum.
func checkMembers(v reflect.Value, depth int) error {
	if !v.IsValid() || depth > MaxDepth || !formOf(v.Type()).enums {
		return nil
	}
	switch v.Kind() { //nolint:exhaustive // any other is an enum
	case reflect.Pointer:
		return checkMembers(v.Elem(), depth+1)
	case reflect.Struct:
		return checkFieldMembers(v, depth+1)
	case reflect.Slice, reflect.Array, reflect.Map:
		return checkItemMembers(v, depth+1)
	}
	if e, ok := reflect.TypeAssert[enum](v); ok && !e.IsMember() {
		return faultf("%s is no value of %s; correct the tool or its hint, and run `snakepit gen go` again", enumText(v), v.Type())
	}
	return nil
}

func enumText(v reflect.Value) string {
	if v.CanInt() {
		return describe(v.Int())
	}
	return fmt.Sprintf("%.64q", v.String())
}

func checkItemMembers(v reflect.Value, depth int) error {
	for key, item := range v.Seq2() {
		err := cmp.Or(checkMembers(key, depth), checkMembers(item, depth))
		switch {
		case err == nil:
		case v.Kind() == reflect.Map:
			return within(err, keyText(key.Interface()))
		default:
			return atIndex(err, int(key.Int()))
		}
	}
	return nil
}

func checkFieldMembers(v reflect.Value, depth int) error {
	for _, f := range formOf(v.Type()).fields {
		item, err := v.FieldByIndexErr(f.index)
		mayLack := f.constant != "" || !f.required(v.Type())
		if err != nil || mayLack && item.IsZero() {
			continue
		}
		if err := checkMembers(item, depth); err != nil {
			return within(err, f.name)
		}
	}
	if rest := formOf(v.Type()).rest; rest != nil {
		return checkMembers(v.FieldByIndex(rest), depth)
	}
	return nil
}
