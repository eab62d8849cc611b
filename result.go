package snakepit

import (
	"context"
	"slices"
)

// ResultTool is a tool that runs nothing. A call of it with [CallID] returns the outcome of the call
// with that id, and may be a stream.
const ResultTool = "snakepit.result"

// CallID names a call, in at most 256 bytes. A call that repeats the id doesn't run. It gets the first
// call's result or error, while the first call runs and for the host's result_ttl afterwards. A repeat
// with another tool, pool, session or arguments fails with conflict. A call with [Input] can't have an
// id. An empty id is no id.
//
// The order of a map's keys, [Metadata] and [Declared] aren't compared. Each caller gets the result in its own
// form, so [Declared] counts for the caller that has it. If the first caller's deadline passes before the tool begins,
// the id stays free, unless the error has MayHaveRun. If the call ends because its node stops or loses the session, repeats
// fail with outcome_unknown.
func CallID(id string) CallOption { return func(o *CallOptions) { o.CallID = id } }

// Result waits for the call that had this [CallID], also under a host that has crashed since, and
// decodes its result into out. The call goes on when ctx ends. Errors: call_not_found;
// outcome_unknown when the result was too large to be kept; and the call's own.
func Result(ctx context.Context, c Caller, id string, out any, opts ...CallOption) error {
	return c.Call(ctx, ResultTool, nil, out, append(slices.Clip(opts), CallID(id))...)
}
