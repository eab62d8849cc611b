package sqlstore

import (
	"context"
	"maps"
	"slices"

	"github.com/snakepit-go/snakepit/internal/forms"
)

// flush writes all changes, and then those that they make in the jobs which need them.
func (c *change) flush(ctx context.Context) error {
	for {
		moves := c.unwritten.moves
		if err := c.writeAll(ctx); err != nil || len(moves) == 0 {
			return err
		}
		if err := c.passOn(ctx, moves); err != nil {
			return err
		}
	}
}

func (c *change) writeAll(ctx context.Context) error {
	var deleted []int64
	var rows [][]any
	for _, seq := range slices.Sorted(maps.Keys(c.unwritten.jobs)) { // A replaced job gives its id up first.
		if j := c.known[seq]; j.exists() {
			rows = append(rows, j.values())
		} else {
			deleted = append(deleted, seq)
		}
	}
	for _, write := range []struct {
		query string
		rows  [][]any
	}{
		{"DELETE FROM snakepit.job WHERE seq IN (%s)", listOf(deleted)},
		{"DELETE FROM snakepit.call WHERE seq IN (%s)", listOf(deleted)},
		{"DELETE FROM snakepit.outcome WHERE seq IN (%s)", listOf(deleted)},
		{"INSERT INTO snakepit.job (" + jobColumns + `, tool) VALUES %s ON CONFLICT (seq) DO UPDATE SET id = excluded.id, party = excluded.party, line = excluded.line,
			state = excluded.state, at = excluded.at, ready = excluded.ready, taken = excluded.taken, detail = excluded.detail`, rows},
		{"INSERT INTO snakepit.call VALUES %s", pairsOf(c.unwritten.calls)},
		{"INSERT INTO snakepit.outcome VALUES %s ON CONFLICT (seq) DO UPDATE SET bytes = excluded.bytes", pairsOf(c.unwritten.outcomes)},
		{"INSERT INTO snakepit.attempt VALUES %s", c.unwritten.attempts},
		{"INSERT INTO snakepit.need VALUES %s", c.unwritten.needs},
		{"DELETE FROM snakepit.attempt WHERE seq IN (%s)", listOf(c.unwritten.history)},
		{"DELETE FROM snakepit.need WHERE seq IN (%s)", listOf(c.unwritten.history)},
	} {
		if err := c.execRows(ctx, write.query, write.rows); err != nil {
			return err
		}
	}
	for _, write := range []func(context.Context) error{c.raiseFormat, c.runLater, c.writeUsage, c.advanceLines} {
		if err := write(ctx); err != nil {
			return err
		}
	}
	for t, ready := range c.unwritten.turns {
		c.woken.add(t, ready)
	}
	c.unwritten = newUnwritten()
	return nil
}

// afterRows runs a statement once the rows of the next flush are written.
func (c *change) afterRows(query string, args ...any) {
	c.unwritten.later = append(c.unwritten.later, Statement{Query: query, Args: args})
}

func (c *change) runLater(ctx context.Context) error {
	for _, s := range c.unwritten.later {
		if err := c.exec(ctx, s.Query, s.Args...); err != nil {
			return err
		}
	}
	return nil
}

func pairsOf(values map[int64][]byte) (rows [][]any) {
	for _, seq := range slices.Sorted(maps.Keys(values)) {
		rows = append(rows, []any{seq, values[seq]})
	}
	return rows
}

// raiseFormat keeps an earlier program from opening a store whose results it would hand to tokens with all their forms.
func (c *change) raiseFormat(ctx context.Context) error {
	for _, outcome := range c.unwritten.outcomes {
		if outcome[0] == resultMark && forms.ServesAll(outcome[1:]) {
			return c.exec(ctx, "UPDATE snakepit.store SET format = ? WHERE format = ?", formatWithForms, format)
		}
	}
	return nil
}
