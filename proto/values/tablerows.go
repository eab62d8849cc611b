package values

import "reflect"

// isRecord reports whether a row of type t is a struct with a field for each column.
func isRecord(t reflect.Type) bool {
	p := planOf(t)
	return t.Kind() == reflect.Struct && !isOurs(t) && p.read == byKind && !p.tuple && !p.union && p.rest == nil
}

// assignRows sets one element for each row: a struct or a map by the columns' names, or a slice of cells.
func (d decoder) assignRows(t Table, v reflect.Value) error {
	p := planOf(pointedTo(v.Type().Elem()))
	t = d.withLabels(t, p.t)
	if p.t.Kind() == reflect.Map && p.read == byKind && t.Len() > 0 {
		return d.assignMaps(t, p, v)
	}
	if !isRecord(p.t) {
		return d.assignAny(t.records(isSequence(p.t) || (p.tuple && p.read == byKind)), v)
	}
	if err := d.missingColumn(t, p); err != nil && t.Len() > 0 {
		return err
	}
	columns := make([]*cellReader, len(p.fields))
	for _, c := range t.Columns {
		name, _ := c.Name.(string)
		if i := d.find(p, name); i >= 0 {
			columns[i] = d.cellsOf(c)
		} else if d.rules.Strict {
			return within(faultf("there's no such field"), keyText(c.Name))
		}
	}
	return fill(planOf(v.Type()), v, t.Len(), func(row int, element reflect.Value) error { return d.assignRow(columns, row, p, target(element)) })
}

// assignRow sets the fields of a struct. columns has nil for a field without a column.
func (d decoder) assignRow(columns []*cellReader, row int, p *plan, v reflect.Value) error {
	for i, cells := range columns {
		if cells == nil {
			continue
		}
		f := &p.fields[i]
		if err := d.cell(cells, row, f.of.plan(), f, fieldAt(v, f.index)); err != nil {
			return within(err, f.name)
		}
	}
	return nil
}

// assignMaps sets one map for each row. p is the plan of those maps.
func (d decoder) assignMaps(t Table, p *plan, v reflect.Value) error {
	keys, columns := make([]reflect.Value, len(t.Columns)), make([]*cellReader, len(t.Columns))
	for i, c := range t.Columns {
		keys[i], columns[i] = reflect.New(p.key.t).Elem(), d.cellsOf(c)
		if err := d.assignKey(c.Name, p, keys[i]); err != nil {
			return atIndex(err, 0)
		}
	}
	cell := reflect.New(p.elem.t).Elem()
	return fill(planOf(v.Type()), v, t.Len(), func(row int, element reflect.Value) error {
		m := reflect.MakeMapWithSize(p.t, len(keys))
		target(element).Set(m)
		for i, cells := range columns {
			cell.SetZero()
			if err := d.cell(cells, row, p.elem.plan(), nil, cell); err != nil {
				return within(err, keyText(t.Columns[i].Name))
			}
			m.SetMapIndex(keys[i], cell)
		}
		return nil
	})
}

// assignKey sets a key of the maps that have the plan p.
func (d decoder) assignKey(name any, p *plan, key reflect.Value) error {
	data, err := Encode(name)
	if err != nil {
		return err
	}
	return decoder{newReader(data, d.depth), d.rules}.mapKey(p, key)
}

// records returns the rows as maps, or as lists of cells if lists is set.
func (t Table) records(lists bool) []any {
	rows := t.rows()
	if lists {
		return rows
	}
	for i, cells := range rows {
		cells, _ := cells.([]any)
		record := make(Map, len(t.Columns))
		for j, c := range t.Columns {
			record[j] = Entry{c.Name, cells[j]}
		}
		rows[i] = record
	}
	return rows
}
