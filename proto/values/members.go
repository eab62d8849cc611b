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
func checkMembers(p *plan, v reflect.Value, depth int) error {
	if !v.IsValid() || depth > MaxDepth || !p.enums {
		return nil
	}
	switch v.Kind() { //nolint:exhaustive // any other is an enum
	case reflect.Pointer:
		return checkMembers(p.elem.plan(), v.Elem(), depth+1)
	case reflect.Struct:
		return checkFieldMembers(p, v, depth+1)
	case reflect.Slice, reflect.Array:
		return checkItemMembers(p.elem.plan(), v, depth+1)
	case reflect.Map:
		return checkEntryMembers(p, v, depth+1)
	}
	holder := v
	if v.CanAddr() {
		holder = v.Addr() // A pointer needs no copy to be an interface.
	}
	if e, ok := reflect.TypeAssert[enum](holder); ok && !e.IsMember() {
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

func checkItemMembers(item *plan, v reflect.Value, depth int) error {
	for i := range v.Len() {
		if err := checkMembers(item, v.Index(i), depth); err != nil {
			return atIndex(err, i)
		}
	}
	return nil
}

func checkEntryMembers(p *plan, v reflect.Value, depth int) error {
	for it := v.MapRange(); it.Next(); {
		key := it.Key()
		if err := cmp.Or(checkMembers(p.key.plan(), key, depth), checkMembers(p.elem.plan(), it.Value(), depth)); err != nil {
			return within(err, keyText(key.Interface()))
		}
	}
	return nil
}

func checkFieldMembers(p *plan, v reflect.Value, depth int) error {
	for i := range p.fields {
		f := &p.fields[i]
		item, ok := f.in(v)
		mayLack := f.constant != "" || !f.required
		if !ok || mayLack && item.IsZero() {
			continue
		}
		if err := checkMembers(f.of.plan(), item, depth); err != nil {
			return within(err, f.name)
		}
	}
	if p.rest == nil {
		return nil
	}
	rest := v.FieldByIndex(p.rest)
	return checkMembers(planOf(rest.Type()), rest, depth)
}
