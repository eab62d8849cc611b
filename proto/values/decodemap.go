package values

import "reflect"

// mapping reads a map into a Go map.
func (d decoder) mapping(p *plan, k kind, v reflect.Value) error {
	if k != kindMap {
		return d.converted(p, k, v)
	}
	n, err := d.enterMap()
	if err != nil {
		return err
	}
	defer d.leave()
	return d.mapEntries(p, v, entryList{n: n})
}

// pairs reads what a codeMap holds into a Go map or a struct.
func (d decoder) pairs(p *plan, v reflect.Value) error {
	n, err := d.enterArray()
	if err != nil {
		return err
	}
	defer d.leave()
	if v.Kind() == reflect.Struct {
		return d.fields(p, v, entryList{n: n, arePairs: true})
	}
	return d.mapEntries(p, v, entryList{n: n, arePairs: true})
}

func (d decoder) mapEntries(p *plan, m reflect.Value, entries entryList) error {
	m.Set(reflect.MakeMapWithSize(p.t, min(entries.n, firstCap)))
	key, element := reflect.New(p.key.t).Elem(), reflect.New(p.elem.t).Elem()
	for i := range entries.n {
		if entries.arePairs {
			if err := d.pair(i); err != nil {
				return err
			}
		}
		if err := d.entry(p, key, element); err != nil {
			return err
		}
		m.SetMapIndex(key, element)
		key.SetZero()
		element.SetZero()
	}
	return nil
}

func (d decoder) mapKey(p *plan, key reflect.Value) error {
	if err := d.key(p.key.plan(), key); err != nil {
		return within(err, "key")
	}
	if key.Kind() != reflect.String && !key.Comparable() {
		return faultf("%s can't be the key of a Go map; a values.Map takes it", key.Type())
	}
	return nil
}

func (d decoder) entry(p *plan, key, element reflect.Value) error {
	if err := d.mapKey(p, key); err != nil {
		return err
	}
	if err := d.value(p.elem.plan(), element); err != nil {
		return within(err, keyText(key.Interface()))
	}
	return nil
}

// ordered reads a map into a Map.
func (d decoder) ordered(p *plan, k kind, v reflect.Value) error {
	var m Map
	var err error
	if data, ok := d.extOf(codeMap); ok {
		m, err = d.parser().pairList(data)
	} else if k == kindMap {
		m, err = d.parser().entryList()
	} else {
		return d.converted(p, k, v)
	}
	setTo(v, m)
	return err
}
