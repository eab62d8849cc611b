package output

import (
	"fmt"
	"io"

	"github.com/snakepit-go/snakepit/proto/values"
)

// maxRows is how many rows of a data frame a terminal shows.
const maxRows = 60

// frameOf reads a data frame or a series. ok is false for any other value.
func frameOf(payload []byte) (t values.Table, ok bool) {
	if len(payload) == 0 || container(payload[0]) {
		return t, false
	}
	return t, values.Decode(payload, &t) == nil && t.Kind != ""
}

// writeFrame writes the beginning of a data frame, with its rows' labels in front where it has any.
func writeFrame(w io.Writer, t values.Table) error {
	columns := append(append([]values.Column{}, t.Index...), t.Columns...)
	heading := make([]string, len(columns))
	for i, c := range columns {
		heading[i] = cellOf(c.Name)
	}
	rows := [][]string{heading}
	for i := range min(t.Len(), maxRows) {
		row := make([]string, len(columns))
		for j, c := range columns {
			row[j] = Clip(cellOf(c.At(i)))
		}
		rows = append(rows, row)
	}
	if err := Table(w, rows); err != nil || t.Len() <= maxRows {
		return err
	}
	_, err := fmt.Fprintf(w, "… %s more: -o json prints all\n", Count(t.Len()-maxRows, "row", "s"))
	return err
}

// cellOf is a value's text, or its JSON; empty for nil.
func cellOf(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return v
	}
	data, err := values.Encode(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	text, err := values.ToJSON(data)
	if err != nil {
		return fmt.Sprint(v)
	}
	if s := string(text); len(s) > 1 && s[0] == '"' {
		return s[1 : len(s)-1] // times and the like
	}
	return string(text)
}
