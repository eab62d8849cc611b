package mcpserver

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type object = map[string]any

// encode returns the JSON of a value that this package has built from JSON's own types.
func encode(value any) json.RawMessage {
	text, err := json.Marshal(value)
	if err != nil {
		return []byte("null")
	}
	return text
}

// extend returns the members of a value's JSON together with further members.
func extend(value any, more object) object {
	var members map[string]json.RawMessage
	_ = json.Unmarshal(encode(value), &members) // A value that is no object has no members.
	all := object{}
	for name, member := range members {
		all[name] = member
	}
	maps.Copy(all, more)
	return all
}

// rawResult is a result with members that the SDK's types lack.
type rawResult struct {
	mcp.ResultBase

	members object
}

func (r *rawResult) MarshalJSON() ([]byte, error) {
	return json.Marshal(extend(r.ResultBase, r.members))
}

func invalidParams(format string, args ...any) error {
	return &jsonrpc.Error{Code: jsonrpc.CodeInvalidParams, Message: fmt.Sprintf(format, args...)}
}

// protocolError returns the error of a call whose method has no result for errors.
func protocolError(end *mcptool.End) error {
	if end.Reason == errdefs.InvalidArguments || isNotFound(end.Reason) {
		return invalidParams("%s", end.Failure)
	}
	return &jsonrpc.Error{Code: jsonrpc.CodeInternalError, Message: end.Failure}
}

func isNotFound(reason errdefs.Reason) bool {
	return errors.Is(&errdefs.Error{Reason: reason}, errdefs.ErrNotFound)
}

// inputRequests returns questions by their numbers, in the form of the stateless revisions.
func inputRequests(questions []mcptool.Question) object {
	requests := object{}
	for _, q := range questions {
		requests[strconv.Itoa(q.Number)] = object{"method": q.Method, "params": q.Params}
	}
	return requests
}

func answersOf(responses mcp.InputResponseMap) map[int]mcptool.Answer {
	answers := map[int]mcptool.Answer{}
	for key, response := range responses {
		if number, err := strconv.Atoi(key); err == nil {
			answers[number] = mcptool.Answer{Result: encode(response)}
		}
	}
	return answers
}
