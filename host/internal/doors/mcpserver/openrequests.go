package mcpserver

import (
	"bytes"
	"encoding/json"
	"sync"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"
)

// openRequests are the requests on standard input that have no response yet. The stateless revisions forbid a response
// to a cancelled request, which the SDK would send. Older ones allow it.
type openRequests struct {
	mu   sync.Mutex
	byID map[jsonrpc.ID]*openRequest
}

type openRequest struct {
	params      json.RawMessage
	isCancelled bool
}

// note takes each request and notification of the client.
func (o *openRequests) note(r *jsonrpc.Request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case r.IsCall() && o.byID[r.ID] == nil:
		if o.byID == nil {
			o.byID = map[jsonrpc.ID]*openRequest{}
		}
		o.byID[r.ID] = &openRequest{params: r.Params}
	case r.Method == methodCancelled:
		if open := o.byID[cancelledID(r)]; open != nil {
			open.isCancelled = true
		}
	}
}

// end forgets a request, and reports whether it may get a response.
func (o *openRequests) end(id jsonrpc.ID) bool {
	o.mu.Lock()
	open := o.byID[id]
	delete(o.byID, id)
	o.mu.Unlock()
	return open == nil || !open.isCancelled || revisionIn(open.params) < firstStateless
}

// cancelledID returns the zero ID for a malformed cancel, which the SDK reports.
func cancelledID(r *jsonrpc.Request) jsonrpc.ID {
	var params mcp.CancelledParams
	decoder := json.NewDecoder(bytes.NewReader(r.Params))
	decoder.UseNumber() // A float would round a large id.
	if decoder.Decode(&params) != nil {
		return jsonrpc.ID{}
	}
	id, _ := jsonrpc.MakeID(params.RequestID)
	return id
}

func revisionIn(params json.RawMessage) string {
	var request struct {
		Meta object `json:"_meta"`
	}
	_ = json.Unmarshal(params, &request) // Malformed parameters name no revision.
	revision, _ := request.Meta[mcp.MetaKeyProtocolVersion].(string)
	return revision
}
