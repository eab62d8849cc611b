package activity

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/calllog"
	"github.com/snakepit-go/snakepit/internal/names"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// CallLog serves a survey's search for failed and slow calls to clients.
type CallLog struct {
	snakepitv1.UnimplementedCallLogServer

	Survey Survey
}

// FindCalls implements snakepitv1.CallLogServer.
func (c CallLog) FindCalls(ctx context.Context, q *snakepitv1.FindCallsRequest) (*snakepitv1.FindCallsResponse, error) {
	return c.Survey.findCalls(ctx, q)
}

func (s Survey) findCalls(ctx context.Context, q *calllog.Query) (*snakepitv1.FindCallsResponse, error) {
	if err := calllog.Check(q); err != nil {
		return nil, err
	}
	all, missing := s.readAll(ctx, &snakepitv1.ActivityReadRequest{List: "calls", Pools: poolsOf(ctx), Calls: q})
	found := all.GetCalls()
	found.Calls = calllog.First(found.GetCalls(), q)
	for _, m := range missing {
		found.Missing = append(found.Missing, &snakepitv1.MissingNode{Node: m.Node, Why: m.Why})
	}
	return found, nil
}

func joinCalls(all, part *snakepitv1.FindCallsResponse, from node) {
	for _, r := range part.GetCalls() {
		r.Node = from.Name
		all.Calls = append(all.Calls, r)
	}
	for _, d := range part.GetDropped() {
		d.Node = from.Name
		all.Dropped = append(all.Dropped, d)
	}
	all.Total += part.GetTotal()
}

func (s Survey) listCalls(w http.ResponseWriter, r *http.Request) error {
	q := &calllog.Query{}
	if err := readCallQuery(r.URL.Query(), q); err != nil {
		return err
	}
	found, err := s.findCalls(r.Context(), q)
	if err != nil {
		return err
	}
	return web.WriteJSON(w, jsonMessage{found})
}

// readCallQuery refuses a name that it doesn't know, since a misspelt filter would find every call.
func readCallQuery(query url.Values, q *calllog.Query) error {
	texts := map[string]*string{
		"kind": &q.Kind, "id": &q.Id, "pool": &q.Pool, "tool": &q.Tool, "caller": &q.Caller, "session": &q.Session,
		"worker": &q.Worker, "reason": &q.Reason, "search": &q.Search,
	}
	for name := range query {
		value := strings.ToValidUTF8(query.Get(name), "?")
		var err error
		switch {
		case texts[name] != nil:
			*texts[name] = value
		case name == "since":
			q.Since, err = timeIn(name, value)
		case name == "until":
			q.Until, err = timeIn(name, value)
		case name == "slower_than":
			q.SlowerThanUs, err = microsIn(name, value)
		case name == "limit":
			q.Limit, err = limitIn(value)
		default:
			err = web.Refusal(http.StatusBadRequest, "%q in the query isn't a filter of calls; `snakepit manual operations` lists the filters", names.Cut(name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func timeIn(name, value string) (*timestamppb.Timestamp, error) {
	t, err := time.Parse(time.RFC3339, value)
	if err != nil {
		return nil, web.Refusal(http.StatusBadRequest, "%s in the query must be a time such as 2030-05-01T03:00:00Z", name)
	}
	return timestamppb.New(t), nil
}

func microsIn(name, value string) (uint64, error) {
	d, err := time.ParseDuration(value)
	if err != nil || d < 0 {
		return 0, web.Refusal(http.StatusBadRequest, "%s in the query must be a duration such as 500ms", name)
	}
	return micros(d), nil
}

func limitIn(value string) (uint32, error) {
	n, err := strconv.ParseUint(value, 10, 32)
	if err != nil {
		return 0, web.Refusal(http.StatusBadRequest, "limit in the query must be a whole number")
	}
	return uint32(n), nil
}
