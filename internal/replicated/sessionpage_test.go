package replicated_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/replicated"
)

func describe(id string) (_, pool string) { return id, id[len(id)-1:] }

func shuffled(n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprint("Cart-", i*7919%n))
	}
	return ids
}

func TestPagesGiveEachFittingSessionOnceAndInOrder(t *testing.T) {
	t.Parallel()
	ids := shuffled(1000)
	for _, q := range []replicated.SessionQuery{{}, {Limit: 1, Pool: "3"}, {Limit: 7, Search: "cART-1"}, {Limit: 50}, {Limit: 5000}, {Limit: 5, Search: "none"}} {
		want := slices.DeleteFunc(slices.Sorted(slices.Values(ids)), func(id string) bool {
			return !strings.HasSuffix(id, q.Pool) || !strings.Contains(strings.ToUpper(id), strings.ToUpper(q.Search))
		})
		var got []string
		for {
			page, n := replicated.SelectPage(ids, q, describe)
			if n.Total != len(want) || n.Before != len(got) || (q.Limit > 0 && len(page) > q.Limit) {
				t.Fatalf("%+v: %d rows, %+v", q, len(page), n)
			}
			if len(page) == 0 {
				break
			}
			got = append(got, page...)
			q.After = page[len(page)-1]
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: got %v", q, got)
		}
	}
}
