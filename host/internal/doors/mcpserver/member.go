package mcpserver

import "github.com/segmentio/encoding/json"

// maxDepth is the deepest JSON that the SDK reads. It bounds the stack of json.Valid.
const maxDepth = 1000

// memberOf returns the value that a path of names leads to, and its offset, without decoding anything. Of an object's members with
// one name, the first counts. It returns nil if there is no such member, or if the object is nested too deeply up to there. The value may
// be malformed.
func memberOf(object []byte, path ...string) (value []byte, offset int) {
	depth, isNext, start := 1, false, 0
	for t := json.NewTokenizer(object); t.Next() && t.Depth < maxDepth; {
		end := len(object) - t.Remaining()
		switch {
		case t.Depth < depth && depth > 1: // The inner object has ended.
			return nil, 0
		case t.Depth != depth || t.Delim == ':' || t.Delim == ',':
		case !isNext:
			isNext = t.IsKey && t.Delim == 0 && string(t.Value) == `"`+path[depth-1]+`"` //nolint:gosec // depth stays within the path
		case depth < len(path) && t.Delim != '{':
			return nil, 0
		case depth < len(path):
			depth, isNext = depth+1, false
		case t.Delim == '{' || t.Delim == '[':
			start = end - 1
		case t.Delim == 0:
			return t.Value, end - len(t.Value)
		default:
			return object[start:end:end], start
		}
	}
	return nil, 0
}

// argumentsOfCall returns the arguments of a request tools/call, and their offset. It returns nil for any other message,
// and for malformed arguments.
func argumentsOfCall(message []byte) (arguments []byte, offset int) {
	method, _ := memberOf(message, "method")
	if string(method) != `"tools/call"` {
		return nil, 0
	}
	arguments, offset = memberOf(message, "params", "arguments")
	if !json.Valid(arguments) {
		return nil, 0
	}
	return arguments, offset
}

func isResponse(message []byte) bool {
	method, _ := memberOf(message, "method")
	return method == nil
}
