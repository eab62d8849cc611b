package values

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Table is a data frame, or a series, of pandas or polars. Decode also reads it into a slice of structs or
// maps, one for each row, and into a struct or a map of slices, one for each column.
type Table struct {
	Kind    string   // "pandas", "pandas.Series" or "polars"
	Index   []Column // the labels of the rows; if it's empty, they're 0, 1, 2, …
	Columns []Column // all of one length
}

// Column is a column of a [Table].
type Column struct {
	Name   any    // mostly a string
	Type   string // as its library names it: "int64", "Int64", "datetime64[ns, UTC]"
	Values any    // an [Array], or a []any in which nil is missing
}

// The kinds of tables.
const (
	pandasFrame  = "pandas"
	pandasSeries = "pandas.Series"
	polarsFrame  = "polars"
)

// Len is the number of rows.
func (t Table) Len() int {
	switch {
	case len(t.Columns) > 0:
		return t.Columns[0].Len()
	case len(t.Index) > 0:
		return t.Index[0].Len()
	}
	return 0
}

// Len is the number of elements.
func (c Column) Len() int {
	switch v := c.Values.(type) {
	case Array:
		if len(v.Shape) == 1 {
			return v.Shape[0]
		}
	case []any:
		return len(v)
	case encodedList:
		return v.n
	}
	return 0
}

// At returns the element at index i, or nil if it's missing. Ints are int64 or uint64, floats are
// float64, and times with a zone are time.Time.
func (c Column) At(i int) any { return c.at()(i) }

// at gives a function that reads an element as [Column.At] does.
func (c Column) at() func(int) any {
	a, isArray := c.Values.(Array)
	if !isArray {
		list, _ := c.Values.([]any)
		return func(i int) any { return list[i] }
	}
	d, err := a.elements()
	zone := c.zone()
	return func(i int) any {
		data := a.Data[i*d.size:][:d.size]
		v, failed := d.value(data)
		if err != nil || failed != nil {
			return Scalar{a.DType, data} // Go has nothing that holds it
		}
		if naive, ok := v.(NaiveTime); ok && zone != nil {
			return naive.Time.In(zone)
		}
		return asTravelled(v)
	}
}

// zone returns the time zone of a column of times, or nil if it has none. The values of a column with a
// zone are in UTC.
func (c Column) zone() *time.Location {
	name, found := strings.CutPrefix(c.Type, "datetime64[")
	_, name, hasZone := strings.Cut(strings.TrimSuffix(name, "]"), ", ")
	if !found || !hasZone {
		return nil
	}
	if zone := location([]byte(name)); zone != nil {
		return zone
	}
	return time.UTC
}

// asTravelled converts a number to the type that it would have after a trip through msgpack.
func asTravelled(v any) any {
	r := reflect.ValueOf(v)
	switch r.Kind() { //nolint:exhaustive // the others are as they would be
	case reflect.Int8, reflect.Int16, reflect.Int32:
		return r.Int()
	case reflect.Uint8, reflect.Uint16, reflect.Uint32:
		return int64(r.Uint()) //nolint:gosec // at most 32 bits
	case reflect.Uint64:
		if n := r.Uint(); n < 1<<63 {
			return int64(n) //nolint:gosec // it fits
		}
	case reflect.Float32:
		return r.Float()
	}
	return v
}

func (t Table) check() error {
	if !slices.Contains([]string{pandasFrame, pandasSeries, polarsFrame}, t.Kind) {
		return faultf("a table of kind %q", t.Kind[:min(len(t.Kind), 32)])
	}
	if t.Kind == pandasSeries && len(t.Columns) != 1 {
		return faultf("a series of %d columns", len(t.Columns))
	}
	rows := t.Len()
	for _, c := range slices.Concat(t.Index, t.Columns) {
		if c.Len() != rows {
			return within(faultf("a column of %d rows in a table of %d", c.Len(), rows), keyText(c.Name))
		}
	}
	return nil
}

func (e *encoder) table(t Table) error {
	if err := t.check(); err != nil {
		return err
	}
	return e.nested(codeTable, func() error {
		return e.list([]any{t.Kind, columnsToWire(t.Index), columnsToWire(t.Columns)})
	})
}

func columnsToWire(columns []Column) []any {
	out := make([]any, len(columns))
	for i, c := range columns {
		out[i] = []any{c.Name, c.Type, c.Values}
	}
	return out
}

// table reads a table. It's one container, also for the names of its columns. cells reads a column's elements.
func (p parser) table(data []byte, cells func(parser) (any, error)) (Table, error) {
	in := p.inside(data)
	if err := in.enter(); err != nil {
		return Table{}, err
	}
	n, err := in.arrayLen()
	if err != nil || n != 3 {
		return Table{}, faultf("malformed table")
	}
	kind, err1 := in.string()
	index, err2 := in.columns(cells)
	columns, err3 := in.columns(cells)
	if err := errors.Join(err1, err2, err3, in.end()); err != nil {
		return Table{}, err
	}
	t := Table{Kind: kind, Index: index, Columns: columns}
	return t, t.check()
}

func (p parser) columns(cells func(parser) (any, error)) ([]Column, error) {
	n, err := p.arrayLen()
	if err != nil {
		return nil, err
	}
	out := make([]Column, 0, min(n, firstCap))
	for i := range n {
		c, err := p.column(cells)
		if err != nil {
			return nil, atIndex(err, i)
		}
		out = append(out, c)
	}
	return out, nil
}

func (p parser) column(cells func(parser) (any, error)) (c Column, err error) {
	if n, err := p.arrayLen(); err != nil || n != 3 {
		return c, faultf("malformed column")
	}
	if c.Name, err = p.any(); err != nil {
		return c, err
	}
	if c.Type, err = p.string(); err != nil {
		return c, err
	}
	if c.Values, err = cells(p); err != nil {
		return c, within(err, keyText(c.Name))
	}
	return c, nil
}
