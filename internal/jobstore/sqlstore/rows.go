package sqlstore

import (
	"context"
	"iter"
	"slices"
	"strings"
)

// rowsAtOnce bounds the lists of SQLite's statements. A connection keeps a prepared statement for each number of rows.
const rowsAtOnce = 8

// execRows is exec for a statement with rows in place of its "VALUES %s" or "IN (%s)". It does nothing without rows.
func (s statements) execRows(ctx context.Context, query string, rows [][]any) error {
	return s.eachLaterIn(ctx, nil, query, rows)
}

// eachLaterIn is eachLater for such a statement.
func (s statements) eachLaterIn(ctx context.Context, scan func(Row) error, query string, rows [][]any) error {
	for query, args := range s.withRows(query, rows) {
		if err := s.eachLater(ctx, scan, query, args...); err != nil {
			return err
		}
	}
	return nil
}

// withRows gives the statements for some rows. PostgreSQL gets one, with an array for each column: behind a pooler it
// parses each statement anew, and a long list would cost more than the writing.
func (s statements) withRows(query string, rows [][]any) iter.Seq2[string, []any] {
	return func(yield func(string, []any) bool) {
		if s.isShared && len(rows) > 0 {
			arrays, args := arraysOf(rows)
			query = strings.Replace(query, "VALUES %s", "SELECT * FROM unnest("+arrays+")", 1)
			yield(strings.Replace(query, "IN (%s)", "= ANY("+arrays+")", 1), args)
			return
		}
		for some := range slices.Chunk(rows, rowsAtOnce) {
			row := ",(" + strings.Repeat(",?", len(some[0]))[1:] + ")"
			if !yield(strings.Replace(query, "%s", strings.Repeat(row, len(some))[1:], 1), slices.Concat(some...)) {
				return
			}
		}
	}
}

// arraysOf returns the parameters for the columns of some rows, and their values.
func arraysOf(rows [][]any) (parameters string, columns []any) {
	for i, first := range rows[0] {
		switch first.(type) {
		case int64:
			parameters, columns = parameters+",?::bigint[]", append(columns, columnOf[int64](rows, i))
		case []byte:
			parameters, columns = parameters+",?::bytea[]", append(columns, columnOf[[]byte](rows, i))
		case string:
			parameters, columns = parameters+",?::text[]", append(columns, columnOf[string](rows, i))
		case *string:
			parameters, columns = parameters+",?::text[]", append(columns, columnOf[*string](rows, i))
		}
	}
	return parameters[1:], columns
}

func columnOf[T any](rows [][]any, i int) []T {
	column := make([]T, len(rows))
	for n, row := range rows {
		column[n], _ = row[i].(T)
	}
	return column
}

// listOf makes rows of one value.
func listOf[T any](values []T) [][]any {
	rows := make([][]any, len(values))
	for i, v := range values {
		rows[i] = []any{v}
	}
	return rows
}
