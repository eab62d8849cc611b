package replicated

import (
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/names"
)

// SessionQuery describes a page. Its zero value asks for all sessions.
type SessionQuery struct {
	Pool   string // empty: all pools
	Search string // words that all occur in the id, in upper or lower case
	After  string // the last id of the page before
	Limit  int    // zero: no limit
	// Shows says which sessions the asker may know of; nil: all.
	Shows func(id string) bool
}

// SessionCounts tell where a page lies among the sessions that fit a query's Pool and Search.
type SessionCounts struct {
	Total  int
	Before int // those that come before the page
}

// SelectPage returns the page's rows, sorted by id. The given rows may be in any order.
func SelectPage[Row any](rows []Row, q SessionQuery, describe func(Row) (id, pool string)) (page []Row, n SessionCounts) {
	var last string // the page ends here or earlier; empty: that isn't known yet
	for _, row := range rows {
		id, pool := describe(row)
		if (q.Pool != "" && pool != q.Pool) || !names.HasWords(q.Search, id) {
			continue
		}
		if q.Shows != nil && !q.Shows(id) {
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
