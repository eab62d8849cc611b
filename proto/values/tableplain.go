package values

import "bytes"

// WithoutTables gives data, exactly one value, with maps in place of its tables, for readers that don't know tables.
func WithoutTables(data []byte) ([]byte, error) {
	if bytes.IndexByte(data, codeTable) < 0 {
		return data, nil
	}
	v, err := parseOrdered(data)
	if err != nil {
		return nil, final(err)
	}
	return Encode(v)
}

// labels returns the names of the rows. If the index has several levels, each name is a tuple.
func (t Table) labels() []any {
	out := make([]any, t.Len())
	levels := make([]func(int) any, len(t.Index))
	for i, c := range t.Index {
		levels[i] = c.at()
	}
	for row := range out {
		switch len(levels) {
		case 0:
			out[row] = int64(row)
		case 1:
			out[row] = levels[0](row)
		default:
			label := make(Tuple, len(levels))
			for i, at := range levels {
				label[i] = at(row)
			}
			out[row] = label
		}
	}
	return out
}

func (t Table) names() []any {
	names := make([]any, len(t.Columns))
	for i, c := range t.Columns {
		names[i] = c.Name
	}
	return names
}

// plain converts the table to maps, for variables without a type. The result is a map of columns, and
// each column maps the rows' labels to cells. If a label occurs twice, the labels get a list of their
// own instead, so that no row is lost.
func (t Table) plain() Map {
	labels, names := t.labels(), t.names()
	switch {
	case t.Kind == polarsFrame:
		out := make(Map, len(names))
		for i, c := range t.Columns {
			out[i] = Entry{c.Name, c.Values}
		}
		return out
	case t.Kind == pandasSeries && areUnique(labels):
		return labelled(labels, t.Columns[0])
	case t.Kind == pandasSeries:
		return Map{{"name", names[0]}, {"index", labels}, {"data", listed(t.Columns[0])}}
	case areUnique(labels) && areUnique(names):
		out := make(Map, len(names))
		for i, c := range t.Columns {
			out[i] = Entry{c.Name, labelled(labels, c)}
		}
		return out
	}
	return Map{{"columns", names}, {"index", labels}, {"data", t.rows()}}
}

// untyped is plain with Go's own maps, as for variables of type any.
func (t Table) untyped() any {
	m := t.plain()
	for i, entry := range m {
		if inner, ok := entry.Value.(Map); ok && t.Kind == pandasFrame {
			m[i].Value = unordered(inner)
		}
	}
	return unordered(m)
}

func labelled(labels []any, c Column) Map {
	out := make(Map, len(labels))
	at := c.at()
	for i, label := range labels {
		out[i] = Entry{label, at(i)}
	}
	return out
}

func listed(c Column) []any {
	out := make([]any, c.Len())
	at := c.at()
	for i := range out {
		out[i] = at(i)
	}
	return out
}

// rows are the cells, row by row.
func (t Table) rows() []any {
	out := make([]any, t.Len())
	cells := make([]any, t.Len()*len(t.Columns))
	for i := range out {
		out[i] = cells[i*len(t.Columns) : (i+1)*len(t.Columns)]
	}
	for column, c := range t.Columns {
		at := c.at()
		for row := range t.Len() {
			cells[row*len(t.Columns)+column] = at(row)
		}
	}
	return out
}

// areUnique reports whether no two labels are the same.
func areUnique(labels []any) bool {
	seen := make(map[any]bool, len(labels))
	for _, label := range labels {
		key := label
		switch label.(type) {
		case nil, string, int64, uint64, float64, bool:
		default: // others may not be comparable
			data, err := Encode(label)
			if err != nil {
				return false
			}
			key = [1]string{string(data)}
		}
		if seen[key] {
			return false
		}
		seen[key] = true
	}
	return true
}

// unordered converts m to a Go map if all its keys are strings, as happens to any other map. Otherwise
// it returns m.
func unordered(m Map) any {
	if out, ok := textMap(m); ok {
		return out
	}
	return m
}

func textMap(m Map) (map[string]any, bool) {
	for _, entry := range m {
		if _, ok := entry.Key.(string); !ok {
			return nil, false
		}
	}
	out := make(map[string]any, len(m))
	for _, entry := range m {
		key, _ := entry.Key.(string)
		out[key] = entry.Value
	}
	return out, true
}
