package calllog

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/internal/conceal"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The values of a query's Kind.
const (
	Failed = "failed"
	Slow   = "slow"
)

const (
	// MaxFound is the most records that one answer has.
	MaxFound = 200
	maxQuery = 4 << 10 // bytes
)

// Query says which records to find.
type Query = snakepitv1.FindCallsRequest

// Check fails with invalid_arguments for a query that no node would answer.
func Check(q *Query) error {
	if kind := q.GetKind(); kind != "" && kind != Failed && kind != Slow {
		return errdefs.New(errdefs.InvalidArguments, "the kind %q isn't %s or %s", names.Cut(kind), Failed, Slow)
	}
	if proto.Size(q) > maxQuery {
		return errdefs.New(errdefs.InvalidArguments, "the search has more than %d bytes", maxQuery)
	}
	return nil
}

// Find returns copies of the first records that fit, of the pools that mayRead allows. It doesn't wait for the disk.
func (l *Log) Find(q *Query, mayRead func(pool string) bool) *snakepitv1.FindCallsResponse {
	l.mu.Lock()
	l.takeQueue()
	records, drops := l.records, l.drops
	l.mu.Unlock()
	found := &snakepitv1.FindCallsResponse{}
	for _, r := range records {
		if mayRead(r.GetPool()) && fits(r, q) {
			found.Calls = append(found.Calls, r)
			found.Total++
		}
	}
	for _, d := range drops {
		if mayHaveFitted(d, q, mayRead) {
			found.Dropped = append(found.Dropped, d)
		}
	}
	found.Calls = First(found.GetCalls(), q)
	return proto.CloneOf(found)
}

// First sorts records in the query's order, and returns as many as the query asks for.
func First(all []*snakepitv1.CallRecord, q *Query) []*snakepitv1.CallRecord {
	order := newestFirst
	if q.GetKind() == Slow {
		order = slowestFirst
	}
	slices.SortStableFunc(all, order)
	limit := min(cmp.Or(q.GetLimit(), MaxFound), MaxFound)
	return all[:min(len(all), int(limit))]
}

func fits(r *record, q *Query) bool {
	return fitsKind(r.GetPool(), r.GetTool(), r.GetReason(), q) && overlaps(r.GetAt(), r.GetAt(), q) &&
		microsOf(r) >= q.GetSlowerThanUs() && fitsNames(r, q) &&
		names.HasWords(q.GetSearch(), r.GetPool(), r.GetTool(), r.GetIdentity(), r.GetQueueName(), r.GetSession(), r.GetId(),
			r.GetWorker(), r.GetReason(), r.GetMessage(), r.GetDetail(), conceal.Mention(r.GetErrorId()))
}

func fitsKind(pool, tool, reason string, q *Query) bool {
	isOtherKind := (q.GetKind() == Failed && reason == "") || (q.GetKind() == Slow && reason != "")
	return !isOtherKind && isAny(q.GetPool(), pool) && isAny(q.GetTool(), tool) && isAny(q.GetReason(), reason)
}

func fitsNames(r *record, q *Query) bool {
	id := q.GetId()
	// The error of a host tool has an id of its own, and an error can quote that of a nested call.
	fitsID := isAny(id, r.GetErrorId()) || isNamed(r.GetId(), id) || strings.Contains(r.GetMessage(), conceal.Mention(id))
	fitsSession := q.GetSession() == "" || isNamed(r.GetSession(), q.GetSession())
	return fitsID && fitsSession && isAny(q.GetWorker(), r.GetWorker()) && isAny(q.GetCaller(), r.GetIdentity(), r.GetQueueName())
}

// mayHaveFitted is true for a count without names whatever the reader's pools, since those records may have been theirs.
func mayHaveFitted(d *drop, q *Query, mayRead func(pool string) bool) bool {
	isOfAnyKind := d.GetPool()+d.GetTool()+d.GetReason() == ""
	return overlaps(d.GetFirstAt(), d.GetLastAt(), q) &&
		(isOfAnyKind || (mayRead(d.GetPool()) && fitsKind(d.GetPool(), d.GetTool(), d.GetReason(), q)))
}

func overlaps(first, last *timestamppb.Timestamp, q *Query) bool {
	return !last.AsTime().Before(q.GetSince().AsTime()) && (q.GetUntil() == nil || first.AsTime().Before(q.GetUntil().AsTime()))
}

// isAny reports whether a query's field is empty, or is one of the values.
func isAny(wanted string, values ...string) bool {
	return wanted == "" || slices.Contains(values, wanted)
}
