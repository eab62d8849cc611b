package tables_test

import (
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/replicated"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestBurstOfEndsIsWrittenWithoutPauses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table, ending := tables.NewClaims(), make(chan struct{})
		w := tables.NewClaimWriter(tables.ClaimWriterConfig{
			Table: table, Ending: ending, Leads: func() bool { return true },
			Propose: func(c *snakepitv1.WriteClaims) (*snakepitv1.ClaimRefusals, error) { return table.Write(c), nil },
		})
		var running sync.WaitGroup
		defer running.Wait()
		defer close(ending)
		running.Go(w.Run)
		tickets := map[replicated.ClaimKey]uint64{}
		for i := range 10_000 {
			key := replicated.ClaimKeyOf(strconv.Itoa(i))
			c, _, err := w.Claim(t.Context(), replicated.ClaimRequest{Key: key, Life: time.Hour, Limit: 10_000})
			if err != nil {
				t.Fatal(err)
			}
			tickets[key] = c.Ticket
		}
		for key, ticket := range tickets {
			w.Shorten(key, ticket, time.Second)
		}
		time.Sleep(4 * time.Second)
		if _, live := table.Clock(); live > 0 {
			t.Errorf("%d claims are left", live)
		}
	})
}

// BenchmarkExpiryOf100000 reports the longest hold of the table while that many claims expire in one second.
func BenchmarkExpiryOf100000(b *testing.B) {
	var slowest time.Duration
	for b.Loop() {
		table, all := tables.NewClaims(), &snakepitv1.WriteClaims{Limit: 1 << 20}
		for i := range 100_001 {
			key := replicated.ClaimKeyOf(strconv.Itoa(i))
			all.Claims = append(all.Claims, &snakepitv1.NewClaim{Key: key[:], Ticket: 1, Seconds: 1})
		}
		all.Claims[0].Seconds = 3600 // An empty table is dropped as a whole.
		table.Write(all)
		for now := range uint64(60) {
			began := time.Now()
			table.Write(&snakepitv1.WriteClaims{Advance: &snakepitv1.AdvanceClaimClock{From: now, Seconds: 1}})
			slowest = max(slowest, time.Since(began))
		}
	}
	b.ReportMetric(slowest.Seconds()*1000, "ms/slowest-call")
}
