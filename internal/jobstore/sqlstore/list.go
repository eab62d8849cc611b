package sqlstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// section is a part of the list, in the order of job.at.
type section struct {
	states        []jobwire.State
	isLatestFirst bool
}

// place is where a job stands in its section. The zero place is before the first job.
type place struct{ at, seq int64 }

func placeOf(j job) place { return place{j.at, j.seq} }

func sections() []section {
	return []section{
		{states: []jobwire.State{jobwire.Running}},
		{states: []jobwire.State{jobwire.Queued, stateWaiting, stateBlocked}},
		{states: []jobwire.State{jobwire.Done, jobwire.Failed, jobwire.Cancelled}, isLatestFirst: true},
	}
}

// List implements jobstore.Jobs. A page costs the same wherever it begins.
func (s *store) List(ctx context.Context, filter jobstore.Filter, cursor string, limit int) (jobwire.Page, error) {
	page := jobwire.Page{Jobs: []jobwire.Job{}}
	if filter.Prefix != "" {
		return s.listByID(ctx, filter, cursor, limit)
	}
	first, after, err := parseCursor(cursor)
	if err != nil {
		return page, err
	}
	for i, part := range sections()[first:] {
		jobs, err := s.readSection(ctx, part, filter, after, limit-len(page.Jobs))
		if err != nil {
			return page, err
		}
		for _, j := range jobs {
			page.Jobs = append(page.Jobs, j.describe())
		}
		if len(page.Jobs) == limit {
			last := jobs[len(jobs)-1]
			page.Next = fmt.Sprintf("%d.%d.%d", first+i, last.at, last.seq)
			break
		}
		after = place{}
	}
	return page, nil
}

// listByID reads in the order of the ids, so that a page costs the same however many jobs have the prefix. Its cursor is the
// rest of the last id, and an exclamation mark.
func (s *store) listByID(ctx context.Context, filter jobstore.Filter, cursor string, limit int) (jobwire.Page, error) {
	page := jobwire.Page{Jobs: []jobwire.Job{}}
	if !canMatch(filter) || !isStorable(cursor) {
		return page, nil
	}
	const unindexed = " || ''" // keeps the planner off a column's index
	condition, args := conditionOf(filter, unindexed)
	if cursor != "" {
		condition, args = condition+` AND id COLLATE "C" > ?`, append(args, filter.Prefix+strings.TrimSuffix(cursor, "!"))
	}
	err := s.read(ctx, func(ctx context.Context, db statements) error {
		jobs, err := db.jobs(ctx, "state"+unindexed+" IN ("+strings.Join(statesOf(filter), ",")+")"+condition+` ORDER BY id COLLATE "C" LIMIT ?`, append(args, limit)...)
		s.damaged.note(jobs...)
		for _, j := range jobs {
			page.Jobs = append(page.Jobs, j.describe())
		}
		if len(jobs) == limit {
			page.Next = strings.TrimPrefix(jobs[limit-1].id, filter.Prefix) + "!"
		}
		return err
	})
	return page, err
}

func parseCursor(cursor string) (section int, after place, err error) {
	if cursor == "" {
		return 0, place{}, nil
	}
	_, err = fmt.Sscanf(cursor, "%d.%d.%d", &section, &after.at, &after.seq)
	if err != nil || section < 0 || section >= len(sections()) {
		return 0, place{}, errdefs.New(errdefs.InvalidArguments, "%q isn't where a page of jobs has ended", names.Cut(cursor))
	}
	return section, after, nil
}

// readSection reads each state by itself, because only then an index has the order.
func (s *store) readSection(ctx context.Context, part section, filter jobstore.Filter, after place, limit int) (all []job, err error) {
	if !canMatch(filter) {
		return nil, nil
	}
	condition, args := part.condition(filter, after)
	err = s.read(ctx, func(ctx context.Context, db statements) error {
		for _, state := range part.statesOf(filter) {
			jobs, err := db.jobs(ctx, "state = '"+string(state)+"'"+condition, append(args, limit)...)
			if err != nil {
				return err
			}
			all = append(all, jobs...)
		}
		return nil
	})
	s.damaged.note(all...)
	slices.SortFunc(all, func(a, b job) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.seq, b.seq)) })
	if part.isLatestFirst {
		slices.Reverse(all)
	}
	return all[:min(len(all), limit)], err
}

// statesOf returns those of a section's states that a filter lets through.
func (part section) statesOf(filter jobstore.Filter) []jobwire.State {
	return slices.DeleteFunc(slices.Clone(part.states), func(state jobwire.State) bool {
		return filter.State != "" && filter.State != job{state: state}.describe().State
	})
}

// statesOf returns the states of all sections that a filter lets through, as literals of SQL.
func statesOf(filter jobstore.Filter) (literals []string) {
	for _, part := range sections() {
		for _, state := range part.statesOf(filter) {
			literals = append(literals, "'"+string(state)+"'")
		}
	}
	return literals
}

func canMatch(filter jobstore.Filter) bool {
	return isStorable(filter.Owner) && isStorable(filter.Session) && isStorable(filter.Tool) && isStorable(filter.Prefix) &&
		isStorable(filter.RelativePrefix) && isStorable(filter.RelativeSession)
}

// conditionOf is empty, or begins with AND. It lacks the state. afterColumn follows the name of each column of text but id.
func conditionOf(filter jobstore.Filter, afterColumn string) (condition string, args []any) {
	add := func(isSet bool, more string, values ...any) {
		if isSet {
			condition, args = condition+" AND "+more, append(args, values...)
		}
	}
	ofPrefix, bounds := prefixCondition(filter.Prefix)
	add(filter.Prefix != "", ofPrefix, bounds...)
	add(filter.Owner != "", "owner"+afterColumn+" = ? AND owner <> ''", filter.Owner)
	add(filter.IsUnowned, "owner || '' = ''") // No index has the jobs without an owner.
	add(filter.Session != "", "line"+afterColumn+" = ? AND line <> ''", lineOfSession(filter.Session))
	add(filter.RelativePrefix != "", `substr(id, 1, length(owner || ?)) = owner || ?`, "/"+filter.RelativePrefix, "/"+filter.RelativePrefix)
	add(filter.RelativeSession != "", "line = ? || owner || ?", lineOfSession(""), "/"+filter.RelativeSession)
	add(filter.Tool != "", "tool"+afterColumn+" = ?", filter.Tool)
	add(filter.Since != 0, "at >= ?", filter.Since)
	add(filter.Until != 0, "at < ?", filter.Until)
	return condition, args
}

func prefixCondition(prefix string) (condition string, args []any) {
	return `id COLLATE "C" >= ? AND id COLLATE "C" < ?`, []any{prefix, prefix + string(utf8.MaxRune)}
}

// condition ends with a parameter for the limit.
func (part section) condition(filter jobstore.Filter, after place) (condition string, args []any) {
	condition, args = conditionOf(filter, "")
	beyond, order := " AND (at, seq) > (?, ?)", " ORDER BY at, seq LIMIT ?"
	if part.isLatestFirst {
		beyond, order = " AND (at, seq) < (?, ?)", " ORDER BY at DESC, seq DESC LIMIT ?"
	}
	if after != (place{}) {
		condition, args = condition+beyond, append(args, after.at, after.seq)
	}
	return condition + order, args
}

// EachWaiting implements jobstore.Store.
func (s *store) EachWaiting(ctx context.Context, filter jobstore.Filter, see func(jobwire.Job, []byte) bool) error {
	enough := errors.New("enough")
	seeSome := func(jobs []job) (int64, error) {
		var seqs []int64
		for _, j := range jobs {
			// Even a job on its last attempt may start on other code, since it's running while its call waits for a worker.
			if isWithdrawn := j.Stop != nil || j.id == ""; !isWithdrawn {
				seqs = append(seqs, j.seq)
			}
		}
		goesOn := true
		scan := func(row Row) error {
			var call []byte
			j, err := scanJob(row, &call)
			if goesOn && err == nil && j.unreadable == nil && j.CallSum.matches(call) { // A damaged job won't run.
				goesOn = see(j.describe(), call)
			}
			return err
		}
		err := s.read(ctx, func(ctx context.Context, db statements) error {
			return db.eachLaterIn(ctx, scan, selectCalls+"seq IN (%s)", listOf(seqs))
		})
		if err == nil && !goesOn {
			err = enough
		}
		return 0, err
	}
	part := section{states: []jobwire.State{jobwire.Running, jobwire.Queued, stateWaiting, stateBlocked}}
	if _, err := s.changeAll(ctx, part, filter, seeSome); !errors.Is(err, enough) {
		return err
	}
	return nil
}
