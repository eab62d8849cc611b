package values

import "strconv"

// appendTable writes what [Table.plain] gives. The columns of a frame share its labels, whose names are made once.
func appendTable(b []byte, t Table) (_ []byte, err error) {
	if t.Kind != pandasFrame {
		return appendJSON(b, t.plain())
	}
	columns, hasColumns := namesOf(t.names())
	rows, hasRows := t.rowNames()
	if !hasColumns || !hasRows {
		return appendJSON(b, t.plain())
	}
	return appendMembers(b, columns, func(b []byte, i int) ([]byte, error) {
		at := t.Columns[i].at()
		return appendMembers(b, rows, func(b []byte, row int) ([]byte, error) { return appendJSON(b, at(row)) })
	})
}

// rowNames is namesOf for the labels.
func (t Table) rowNames() ([]string, bool) {
	if len(t.Index) > 0 {
		return namesOf(t.labels())
	}
	names := make([]string, t.Len())
	for i := range names {
		names[i] = strconv.Itoa(i)
	}
	return names, true
}

// namesOf is [jsonKeys] for labels, of which no two may be the same.
func namesOf(labels []any) ([]string, bool) {
	names, ok := jsonKeys(len(labels), func(i int) any { return labels[i] })
	return names, ok && areUnique(labels)
}
