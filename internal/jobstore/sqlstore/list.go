package sqlstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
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
		{states: []jobwire.State{jobwire.Queued}},
		{states: []jobwire.State{jobwire.Done, jobwire.Failed, jobwire.Cancelled}, isLatestFirst: true},
	}
}

// List implements jobstore.Jobs. A page costs the same wherever it begins.
func (s *store) List(ctx context.Context, filter jobstore.Filter, cursor string, limit int) (jobwire.Page, error) {
	page := jobwire.Page{Jobs: []jobwire.Job{}}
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
	if !isStorable(filter.Owner) || !isStorable(filter.Session) {
		return nil, nil
	}
	condition, args := part.condition(filter, after)
	err = s.read(ctx, func(ctx context.Context, db statements) error {
		for _, state := range part.states {
			if filter.State != "" && filter.State != state {
				continue
			}
			jobs, err := db.jobs(ctx, "state = '"+string(state)+"'"+condition, append(args, limit)...)
			if err != nil {
				return err
			}
			all = append(all, jobs...)
		}
		return nil
	})
	slices.SortFunc(all, func(a, b job) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.seq, b.seq)) })
	if part.isLatestFirst {
		slices.Reverse(all)
	}
	return all[:min(len(all), limit)], err
}

// condition ends with a parameter for the limit.
func (part section) condition(filter jobstore.Filter, after place) (condition string, args []any) {
	if filter.Owner != "" {
		condition, args = " AND owner = ? AND owner <> ''", append(args, filter.Owner)
	}
	if filter.Session != "" {
		condition, args = condition+" AND line = ? AND line <> ''", append(args, lineOfSession(filter.Session))
	}
	beyond, order := " AND (at, seq) > (?, ?)", " ORDER BY at, seq LIMIT ?"
	if part.isLatestFirst {
		beyond, order = " AND (at, seq) < (?, ?)", " ORDER BY at DESC, seq DESC LIMIT ?"
	}
	if after != (place{}) {
		condition, args = condition+beyond, append(args, after.at, after.seq)
	}
	return condition + order, args
}
