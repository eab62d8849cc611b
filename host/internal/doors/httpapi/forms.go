package httpapi

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/doors/httptool"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// toolsPerPage is also in the page's lists.js.
const toolsPerPage = 50

// listForms answers the web page with the names on one page of tools, and with the schemas of the chosen
// tool alone. Without an offset, the page is the one that has the chosen tool.
func (a API) listForms(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	wanted, err := numberIn(query, "offset")
	if err != nil {
		return err
	}
	all := a.endpoints(r.Context())
	slices.SortStableFunc(all, func(a, b httptool.Endpoint) int { return cmp.Compare(a.Pool, b.Pool) })
	isChosen := func(e httptool.Endpoint) bool { return e.Path == query.Get("chosen") }
	var chosen object
	if len(all) > 0 {
		chosen = formOf(all[max(slices.IndexFunc(all, isChosen), 0)])
	}
	found := withWords(all, query.Get("search"))
	at := min(int(wanted), len(found)-1)
	if !query.Has("offset") {
		at = slices.IndexFunc(found, isChosen)
	}
	offset := max(at, 0) / toolsPerPage * toolsPerPage
	page := []object{}
	for _, e := range found[offset:min(offset+toolsPerPage, len(found))] {
		page = append(page, object{"name": e.Name, "title": e.Title, "pool": e.Pool, "path": e.Path})
	}
	return web.WriteJSON(w, object{"tools": page, "offset": offset, "total": len(found), "chosen": chosen})
}

// withWords keeps the tools that have each word in their name, title, pool or description.
func withWords(all []httptool.Endpoint, search string) []httptool.Endpoint {
	words := slices.Compact(slices.Sorted(strings.FieldsSeq(strings.ToLower(search))))
	return slices.DeleteFunc(all, func(e httptool.Endpoint) bool {
		text := strings.ToLower(e.Name + " " + e.Title + " " + e.Pool + " " + e.Description)
		return slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
	})
}

func formOf(e httptool.Endpoint) object {
	t := e.Tool.Tool
	form := object{
		"name": t.Name, "title": e.Title, "path": e.Path, "description": t.Description, "stream": t.Stream,
		"input_schema": jsontool.Input(t), "output_schema": jsontool.Output(t),
	}
	if e.Pool != "" && t.InputSchema != "" {
		form["input_schema"] = json.RawMessage(t.InputSchema) // it has the parameters in their order
	}
	if t.InputStream != "" {
		chunk := e.Signature.Input
		form["input"] = object{"name": t.InputStream, "kind": kindOfChunks(chunk), "type": chunk, "structs": e.Signature.Structs}
	}
	return form
}

// kindOfChunks says how an upload is cut into chunks of the type.
func kindOfChunks(t *tooltypes.Type) string {
	options, _ := t.Options()
	has := func(kind string) bool {
		return slices.ContainsFunc(options, func(option *tooltypes.Type) bool { return option.Kind == kind })
	}
	switch {
	case has("bytes"):
		return "bytes"
	case httptool.TakesFile(t):
		return "files"
	case has(tooltypes.Str):
		return "lines"
	}
	return "values"
}
