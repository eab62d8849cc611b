package tables_test

import (
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/replicated"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

type modelClaim struct{ ticket, left uint64 }

func restored(t *rapid.T, from *tables.Claims) *tables.Claims {
	to := tables.NewClaims()
	from.Clone().Save(func(r *snakepitv1.RegistryRecord) {
		if clock := r.GetClaimClock(); clock != nil {
			to.RestoreClock(clock)
		} else if !to.Restore(r.GetClaims()) {
			t.Fatalf("%v is refused", r)
		}
	})
	return to
}

func TestTableFollowsItsModel(t *testing.T) {
	t.Parallel()
	const ids, limit = 6, 4
	keyOf := func(i int) replicated.ClaimKey { return replicated.ClaimKeyOf(strconv.Itoa(i)) }
	keys, small := rapid.Map(rapid.IntRange(0, ids-1), keyOf), rapid.Uint64Range(0, 3)
	rapid.Check(t, func(t *rapid.T) {
		table, model, ticket := tables.NewClaims(), map[replicated.ClaimKey]modelClaim{}, uint64(10)
		t.Repeat(map[string]func(*rapid.T){
			"claim": func(t *rapid.T) {
				key, seconds := keys.Draw(t, "key"), small.Draw(t, "seconds")
				ticket++
				former, held := model[key]
				c := &snakepitv1.NewClaim{Key: key[:], Ticket: ticket, Seconds: seconds, Replaces: former.ticket * small.Draw(t, "replaces")}
				refused := table.Write(&snakepitv1.WriteClaims{Node: "n", Limit: limit, Claims: []*snakepitv1.NewClaim{c}}).GetRefusals()
				granted := (held && c.GetReplaces() == former.ticket) || (!held && len(model) < limit)
				if granted {
					model[key] = modelClaim{ticket, seconds + 1}
				}
				if granted != (len(refused) == 0) || (!granted && refused[0].GetHeld().GetTicket() != former.ticket) {
					t.Fatalf("refused: %v", refused)
				}
			},
			"end": func(t *rapid.T) {
				key, seconds, off := keys.Draw(t, "key"), small.Draw(t, "seconds"), small.Draw(t, "off")
				c, held := model[key]
				table.Write(&snakepitv1.WriteClaims{Ends: []*snakepitv1.EndClaim{{Key: key[:], Ticket: c.ticket + off, Seconds: seconds}}})
				switch {
				case !held || off != 0:
				case seconds == 0:
					delete(model, key)
				default:
					model[key] = modelClaim{c.ticket, seconds + 1}
				}
			},
			"advance": func(t *rapid.T) {
				clock, _ := table.Clock()
				by, oldTime, oldWrites := small.Draw(t, "by"), small.Draw(t, "time"), small.Draw(t, "writes")
				table.Write(&snakepitv1.WriteClaims{Advance: &snakepitv1.AdvanceClaimClock{From: clock.Now - oldTime, Writes: clock.Writes - oldWrites, Seconds: by}})
				if oldTime != 0 || (by > 1 && oldWrites != 0) {
					return
				}
				for key, c := range model {
					model[key] = modelClaim{c.ticket, c.left - by}
					if c.left <= by {
						delete(model, key)
					}
				}
			},
			"snapshot": func(t *rapid.T) { table.Replace(restored(t, table)) },
			"": func(t *rapid.T) {
				_, live := table.Clock()
				for i := range ids {
					c := table.Find(keyOf(i))
					if got := (modelClaim{c.Ticket, uint64(c.Left.Seconds())}); got != model[keyOf(i)] || live != len(model) {
						t.Fatalf("id %d of %d has %v, want %v of %d", i, live, got, model[keyOf(i)], len(model))
					}
				}
			},
		})
	})
}
