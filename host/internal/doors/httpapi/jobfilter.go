package httpapi

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// listJobs answers with a page of the caller's stored jobs. An operator also learns why no job starts.
func (a API) listJobs(w http.ResponseWriter, r *http.Request) error {
	request, err := listRequestOf(r.URL.Query())
	if err != nil {
		return err
	}
	var page jobwire.Page
	if err := a.askJobs(r.Context(), request, &page); err != nil {
		return err
	}
	var summary jobwire.Summary
	if access.Of(r.Context()).Has(access.Operate) {
		err = a.askJobs(r.Context(), jobwire.Request{Op: jobwire.Summarize}, &summary)
	}
	if err != nil && errdefs.ReasonOf(err) != errdefs.PermissionDenied { // as for an operator of some pools
		return err
	}
	list := struct {
		Jobs   []storedJob    `json:"jobs"`
		Next   string         `json:"next,omitempty"`
		Total  *jobwire.Total `json:"total,omitempty"`
		Paused string         `json:"paused,omitempty"`
	}{Jobs: []storedJob{}, Next: page.Next, Total: page.Total, Paused: summary.Paused}
	for _, job := range page.Jobs {
		list.Jobs = append(list.Jobs, storedJobOf(r, job))
	}
	return web.WriteJSON(w, list)
}

// changeJobs cancels or retries the jobs that fit the query. It refuses what it can't read, since that would widen the filter.
func (a API) changeJobs(op jobwire.Op) func(http.ResponseWriter, *http.Request) error {
	known := []string{"state", "tool", "session", "caller", "prefix", "since", "until"}
	return func(w http.ResponseWriter, r *http.Request) error {
		query, err := url.ParseQuery(r.URL.RawQuery)
		isClear := err == nil
		for name, texts := range query {
			isClear = isClear && slices.Contains(known, name) && len(texts) == 1 && texts[0] != ""
		}
		if !isClear {
			return web.Refusal(http.StatusBadRequest, "the query may have only %s, each once and with a value; no job was changed", strings.Join(known, ", "))
		}
		request, err := listRequestOf(query)
		if err != nil {
			return err
		}
		request.Op = op
		var count jobwire.Count
		if err := a.askJobs(r.Context(), request, &count); err != nil {
			return err
		}
		return web.WriteJSON(w, count)
	}
}

func listRequestOf(query url.Values) (jobwire.Request, error) {
	state := query.Get("state")
	if state != "" && !slices.Contains(jobwire.StateNames(), state) {
		return jobwire.Request{}, web.Refusal(http.StatusBadRequest, "state in the query must be one of %s", strings.Join(jobwire.StateNames(), ", "))
	}
	for _, name := range []string{"total", "relative"} {
		if query.Has(name) && !slices.Contains([]string{"true", "false"}, query.Get(name)) {
			return jobwire.Request{}, web.Refusal(http.StatusBadRequest, "%s in the query must be true or false", name)
		}
	}
	limit, err := numberIn(query, "limit")
	since, sinceErr := timeIn(query, "since")
	until, untilErr := timeIn(query, "until")
	text := func(name string) string { return strings.ToValidUTF8(query.Get(name), "?") }
	return jobwire.Request{
		Op: jobwire.List, State: jobwire.State(state), Session: text("session"), Caller: text("caller"), Tool: text("tool"), Prefix: text("prefix"),
		Since: since, Until: until, After: text("after"), Limit: int(limit), WithTotal: query.Get("total") == "true",
		IsRelative: query.Get("relative") == "true",
	}, cmp.Or(err, sinceErr, untilErr)
}

func timeIn(query url.Values, name string) (micros int64, _ error) {
	if !query.Has(name) {
		return 0, nil
	}
	t, err := time.Parse(time.RFC3339, query.Get(name))
	if err != nil {
		return 0, web.Refusal(http.StatusBadRequest, "%s in the query must be a time with its offset, like 2030-05-01T03:00:00Z; write a plus as %%2B", name)
	}
	return jobwire.Micros(t), nil
}
