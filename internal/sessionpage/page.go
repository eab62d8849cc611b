// Package sessionpage picks one page from many sessions, without sorting or copying the others.
package sessionpage

import (
	"slices"
	"strings"
)

// Query describes a page. Its zero value asks for all sessions.
type Query struct {
	Pool   string // empty: all pools
	Search string // a part of the id, in upper or lower case
	After  string // the last id of the page before
	Limit  int    // zero: no limit
}

// Counts tell where a page lies among the sessions that fit a query's Pool and Search.
type Counts struct {
	Total  int
	Before int // those that come before the page
}

// Select returns the page's rows, sorted by id. The given rows may be in any order.
func Select[Row any](rows []Row, q Query, describe func(Row) (id, pool string)) (page []Row, n Counts) {
	search := strings.ToLower(q.Search)
	var last string // the page ends here or earlier; empty: that isn't known yet
	for _, row := range rows {
		id, pool := describe(row)
		if (q.Pool != "" && pool != q.Pool) || (search != "" && !strings.Contains(strings.ToLower(id), search)) {
			continue
		}
		n.Total++
		switch {
		case id <= q.After:
			n.Before++
		case last == "" || id < last:
			page = append(page, row)
		}
		if q.Limit > 0 && len(page)/2 >= q.Limit {
			page = first(page, q.Limit, describe)
			last, _ = describe(page[q.Limit-1])
		}
	}
	return first(page, q.Limit, describe), n
}

func first[Row any](rows []Row, limit int, describe func(Row) (id, pool string)) []Row {
	slices.SortFunc(rows, func(a, b Row) int {
		left, _ := describe(a)
		right, _ := describe(b)
		return strings.Compare(left, right)
	})
	if limit > 0 && len(rows) > limit {
		return rows[:limit]
	}
	return rows
}
