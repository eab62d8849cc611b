package sqlstore

import (
	"context"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// Total implements jobstore.Jobs. It tries each index that the filter has a value for, until one has few enough entries.
func (s *store) Total(ctx context.Context, filter jobstore.Filter, most int) (total jobwire.Total, err error) {
	if !canMatch(filter) || len(statesOf(filter)) == 0 {
		return total, nil
	}
	err = s.read(ctx, func(ctx context.Context, db statements) error {
		for _, scans := range scansOf(filter) {
			seen, fitting, err := db.countScans(ctx, scans, most+1)
			if err != nil || seen <= most {
				total = jobwire.Total{Jobs: fitting}
				return err
			}
			total = jobwire.Total{Jobs: min(max(total.Jobs, fitting), most), IsLowerBound: true}
		}
		return nil
	})
	return total, err
}

// indexScan reads one range of an index, and tests each job there for the rest of a filter.
type indexScan struct {
	within, fits string // conditions; within ends with its order
	args         []any  // those of fits, then those of within
}

// scansOf returns, for each index that can serve a filter, the scans that together find all of its jobs.
func scansOf(filter jobstore.Filter) (all [][]indexScan) {
	if filter.Prefix != "" {
		all = append(all, []indexScan{scanByID(filter)})
	}
	for _, key := range []jobstore.Filter{{Session: filter.Session}, {Tool: filter.Tool}, {Owner: filter.Owner}} {
		if key.Session != "" || key.Tool != "" || key.Owner != "" {
			all = append(all, scansByState(filter, key))
		}
	}
	if filter.Session == "" && filter.Tool == "" && filter.Owner == "" { // Each of those has fewer entries than the states alone.
		all = append(all, scansByState(filter, jobstore.Filter{}))
	}
	return all
}

func scanByID(filter jobstore.Filter) indexScan {
	within, bounds := prefixCondition(filter.Prefix)
	rest, args := conditionOf(filter, "")
	return indexScan{within + ` ORDER BY id COLLATE "C"`, "state IN (" + strings.Join(statesOf(filter), ",") + ")" + rest, append(args, bounds...)}
}

// scansByState reads the index of key's one field, or that of the states if key is empty. All of those have the time too.
func scansByState(filter, key jobstore.Filter) (scans []indexScan) {
	key.Since, key.Until = filter.Since, filter.Until
	within, bounds := conditionOf(key, "")
	rest, args := conditionOf(filter, "")
	for _, state := range statesOf(filter) {
		scans = append(scans, indexScan{"state = " + state + within + " ORDER BY at, seq", "TRUE" + rest, slices.Concat(args, bounds)})
	}
	return scans
}

// countScans reads at most limit jobs in all.
func (s statements) countScans(ctx context.Context, scans []indexScan, limit int) (seen, fitting int, err error) {
	for _, scan := range scans {
		var n, fits int
		query := "SELECT count(*), count(fits) FROM (SELECT CASE WHEN " + scan.fits + " THEN 1 END AS fits FROM snakepit.job WHERE " + scan.within + " LIMIT ?) seen"
		err = s.one(ctx, []any{&n, &fits}, query, append(scan.args, limit-seen)...)
		seen, fitting = seen+n, fitting+fits
		if err != nil || seen == limit {
			break
		}
	}
	return seen, fitting, err
}
