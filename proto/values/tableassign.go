package values

import (
	"reflect"
	"slices"
	"strings"
)

// Decode sets out, a pointer, to the table's rows or columns. What doesn't fit is an error with the path,
// and so is a missing column or cell, as by the rule Complete of [Rules].
func (t Table) Decode(out any) error {
	data, err := Encode(t)
	if err != nil {
		return err
	}
	return Rules{Owned: true, Complete: true}.Decode(data, out)
}

// table reads a table into rows, columns, or what a map fits.
func (d decoder) table(data []byte, p *plan, v reflect.Value) error {
	cells := parser.any
	if isSequence(p.t) && isRecord(pointedTo(p.elem.t)) {
		cells = parser.encodedCells
	}
	t, err := d.parser().table(data, cells)
	if err != nil {
		return err
	}
	return d.assignTable(t, v)
}

func (d decoder) assignTable(t Table, v reflect.Value) error {
	if t.Kind == pandasSeries && d.takesSeriesAsFrame(t, v.Type()) {
		t.Kind = pandasFrame
	}
	switch {
	case v.Type() == reflect.TypeFor[Table]():
		v.Set(reflect.ValueOf(t))
		return nil
	case v.Kind() == reflect.Interface:
		return assign(t.untyped(), v)
	case t.Kind == pandasSeries && isSequence(v.Type()):
		return d.assignColumn(t.Columns[0], v)
	case isSequence(v.Type()):
		return d.assignRows(t, v)
	case t.Kind == pandasSeries:
		return d.assignAny(t.plain(), v)
	case v.Kind() == reflect.Struct && !isOurs(v.Type()):
		return d.assignColumns(t, v)
	case v.Kind() == reflect.Map && isSequence(v.Type().Elem()):
		return d.assignColumnMap(t, v)
	}
	return d.assignAny(t.plain(), v)
}

// takesSeriesAsFrame reports whether rows or columns have a field with the name of a series of numbers.
func (d decoder) takesSeriesAsFrame(series Table, t reflect.Type) bool {
	name, _ := series.Columns[0].Name.(string)
	if _, isArray := series.Columns[0].Values.(Array); !isArray || !d.rules.Complete || isOurs(t) {
		return false
	}
	if t.Kind() == reflect.Slice {
		row := pointedTo(t.Elem())
		return !isOurs(row) && d.find(planOf(row), name) >= 0
	}
	p := planOf(t)
	i := d.find(p, name)
	return i >= 0 && p.fields[i].of.t.Kind() == reflect.Slice
}

// assignAny sets a variable to a value that may hold maps, which [assign] doesn't take apart.
func (d decoder) assignAny(value any, v reflect.Value) error {
	switch value.(type) {
	case Map, map[string]any, []any, Tuple, Set, FrozenSet:
	case float64:
		if !d.rules.Complete || v.Kind() != reflect.Pointer { // else a NaN may be a gap
			return assign(value, v)
		}
	case nil:
		return d.none(planOf(v.Type()), v)
	default:
		return assign(value, v)
	}
	data, err := Encode(value)
	if err != nil {
		return err
	}
	return decoder{newReader(data, d.depth), d.rules}.value(planOf(v.Type()), v)
}

// assignColumn sets a slice to the cells of a column. A missing cell is nil, as in a row.
func (d decoder) assignColumn(c Column, v reflect.Value) error {
	takesGaps := d.rules.Complete && v.Type().Elem().Kind() == reflect.Pointer
	if a, ok := c.Values.(Array); ok && !takesGaps && !strings.Contains("mM", a.DType[1:2]) {
		return assign(a, v)
	}
	p, cells := planOf(v.Type()), d.cellsOf(c)
	return fill(p, v, c.Len(), func(row int, element reflect.Value) error { return d.cell(cells, row, p.elem.plan(), nil, element) })
}

// withLabels adds the labels, such as the keys of a groupby, as columns, unless zeros are allowed. A
// struct gets those for which it has a field, and a map of any values all.
func (d decoder) withLabels(t Table, into reflect.Type) Table {
	if d.rules.Zeros && !d.rules.Complete {
		return t
	}
	var labels []Column
	for _, c := range t.Index {
		if a, _ := c.Values.(Array); c.Name == nil && len(t.Index) == 1 && !strings.Contains(a.DType, "i") {
			c.Name = "index" // as by reset_index; integers are only the places of filtered rows
		}
		name, _ := c.Name.(string)
		isWanted := takesAnyCell(into) || d.find(planOf(into), name) >= 0
		isTaken := slices.ContainsFunc(t.Columns, func(o Column) bool { return strings.EqualFold(keyText(o.Name), keyText(name)) })
		if name != "" && isWanted && !isTaken {
			labels = append(labels, c)
		}
	}
	t.Columns = slices.Concat(labels, t.Columns)
	return t
}

func takesAnyCell(t reflect.Type) bool {
	if t.Kind() != reflect.Map {
		return t.Kind() == reflect.Interface
	}
	cell := t.Elem()
	if cell.Kind() == reflect.Slice {
		cell = cell.Elem()
	}
	return cell.Kind() == reflect.Interface
}

// missingColumn refuses a table without a column for a required field.
func (d decoder) missingColumn(t Table, p *plan) error {
	seen := make([]rank, len(p.fields))
	for _, c := range t.Columns {
		name, _ := c.Name.(string)
		if i := d.find(p, name); i >= 0 {
			seen[i] = rankOf(name, p.fields[i].aliases)
		}
	}
	return d.missing(p.fields, seen)
}

// target returns the value that a chain of pointers leads to, and allocates where a pointer is nil.
func target(v reflect.Value) reflect.Value {
	for v.Kind() == reflect.Pointer {
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		v = v.Elem()
	}
	return v
}

// assignColumns sets a struct's fields to whole columns.
func (d decoder) assignColumns(t Table, v reflect.Value) error {
	isBlank := len(t.Columns) == 0 && !d.rules.Complete && !d.rules.Strict // as a frame of no records is
	t = d.withLabels(t, v.Type())
	p := planOf(v.Type())
	if err := d.missingColumn(t, p); err != nil && !isBlank {
		return err
	}
	for _, c := range t.Columns {
		name, _ := c.Name.(string)
		i := d.find(p, name)
		if i < 0 {
			if d.rules.Strict {
				return within(faultf("there's no such field"), keyText(c.Name))
			}
			continue
		}
		field := fieldAt(v, p.fields[i].index)
		if !isSequence(target(field).Type()) { // a map from label to value, as in a table without a type
			if err := d.assignAny(labelled(t.labels(), c), field); err != nil {
				return within(err, name)
			}
			continue
		}
		if err := d.assignColumn(c, target(field)); err != nil {
			return within(err, name)
		}
	}
	return nil
}

func (d decoder) assignColumnMap(t Table, v reflect.Value) error {
	t = d.withLabels(t, v.Type())
	v.Set(reflect.MakeMapWithSize(v.Type(), len(t.Columns)))
	for _, c := range t.Columns {
		key := reflect.New(v.Type().Key()).Elem()
		column := reflect.New(v.Type().Elem()).Elem()
		if err := d.assignAny(c.Name, key); err != nil {
			return within(err, "key")
		}
		if v.MapIndex(key).IsValid() {
			return within(faultf("two columns have this name; a []struct or a values.Table takes them"), keyText(c.Name))
		}
		if err := d.assignColumn(c, column); err != nil {
			return within(err, keyText(c.Name))
		}
		v.SetMapIndex(key, column)
	}
	return nil
}
