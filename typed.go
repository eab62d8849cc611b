package snakepit

import (
	"bytes"
	"context"
	"fmt"
	"iter"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// Call runs a tool and returns its result as an Out. It blocks as [Caller.Call] does.
func Call[Out any](ctx context.Context, sp Caller, tool string, in any, opts ...CallOption) (Out, error) {
	var out Out
	err := sp.Call(ctx, tool, in, &out, opts...)
	return out, err
}

// Stream runs a tool and returns its chunks as Outs. It's [Caller.Stream] otherwise.
func Stream[Out any](ctx context.Context, sp Caller, tool string, in any, opts ...CallOption) iter.Seq2[Out, error] {
	return func(yield func(Out, error) bool) {
		for chunk, err := range sp.Stream(ctx, tool, in, opts...) {
			var out Out
			if err == nil {
				err = chunk.Decode(&out)
			}
			if !yield(out, err) || err != nil {
				return
			}
		}
	}
}

// HandleOption changes one host tool.
type HandleOption func(*HostTool)

// Describe sets a host tool's description.
func Describe(text string) HandleOption { return func(t *HostTool) { t.Description = text } }

// Private hides a host tool from Python: only Go callers can call it.
func Private() HandleOption { return func(t *HostTool) { t.Private = true } }

// Override lets a client offer a host tool with the name of a pool's tool. Calls that name no
// pool then run the host tool. The program that runs the host doesn't need this option.
//
// If a host tool and a pool's tool have the same name, ctx.host.NAME in Python always means the host tool, and
// a call with [Pool] always means the pool's tool. Without Override, a client's tool gives way to a pool that
// gets a tool of that name later, and the host logs a warning. It doesn't give way if several pools have the
// name. In a cluster whose pool with that name is only on other nodes, it serves the calls of the client's
// node.
func Override() HandleOption { return func(t *HostTool) { t.Override = true } }

// Handle offers a Go function as a host tool. In is a struct or a map with string keys,
// and its fields make the tool's schema. An argument that In has no field for is
// refused. Handle blocks until the tool can be called. Any number of clients may offer one tool, if they agree
// on [Private] and [Override]. Otherwise Handle fails with exists if a host tool has the name already, and for a
// client without [Override] also if a pool's tool has it.
//
// Callers read the text of fn's error only if it comes from proto/errdefs or [Public]. Else
// they read "internal error" with an id, and the log has the text under that id.
//
// In Python, both InternalError and ToolFailedError catch such a hidden error. An error that wraps
// context.DeadlineExceeded or context.Canceled keeps the reason deadline or cancelled, even if its text is
// hidden. The log is that of the program in which fn runs: the embedded host's logger or that of
// client.WithLogger, or else slog's default.
func Handle[In, Out any](ctx context.Context, sp Caller, name string, fn func(context.Context, In) (Out, error), opts ...HandleOption) error {
	schema, err := SchemaOf[In]()
	if err != nil {
		return fmt.Errorf("host tool %s: %w", name, err)
	}
	tool := HostTool{
		Name: name, InputSchema: schema,
		Func: func(ctx context.Context, args []byte) ([]byte, error) {
			var in In
			if err := DecodeArgs(args, &in); err != nil {
				return nil, err
			}
			out, err := fn(ctx, in)
			if err != nil {
				return nil, err
			}
			return encodeResult(out)
		},
	}
	for _, opt := range opts {
		opt(&tool)
	}
	return sp.Offer(ctx, tool)
}

// Withdrawer is a [Caller] that can take back a host tool that it offers. The callers of host/embed and
// host/client implement it.
type Withdrawer interface {
	Withdraw(ctx context.Context, name string) error
}

// Withdraw takes back a host tool that sp offers by [Handle] or Offer. It blocks until the
// tool can't be called any more; its running calls finish. The name can be used again.
//
// Errors: tool_not_found for a tool that sp doesn't offer; unimplemented for a Caller
// that isn't a [Withdrawer].
func Withdraw(ctx context.Context, sp Caller, name string) error {
	w, ok := sp.(Withdrawer)
	if !ok {
		return errdefs.New(errdefs.Unimplemented, "a %T can't take back the host tool %q; closing it does", sp, name)
	}
	return w.Withdraw(ctx, name)
}

// EncodeArgs encodes the arguments of a call: a struct or a map with string keys;
// nil means none. It refuses a struct that has fields, and exports none.
func EncodeArgs(in any) ([]byte, error) {
	first, more, err := EncodeArgsInParts(in)
	if more == nil {
		return first, err
	}
	return bytes.Join(append([][]byte{first}, more...), nil), nil
}

// EncodeArgsInParts is EncodeArgs by [values.EncodeParts]. It's for implementations of [Caller].
func EncodeArgsInParts(in any) (first []byte, more [][]byte, err error) {
	if in == nil {
		in = map[string]any{}
	}
	if err := checkExported(in); err != nil {
		return nil, nil, err
	}
	first, more, err = values.EncodeParts(in)
	if err != nil {
		return nil, nil, invalidArguments(err)
	}
	if !isMap(first) {
		return nil, nil, errdefs.New(errdefs.InvalidArguments, "arguments of type %T; give a struct or a map with string keys in UTF-8", in)
	}
	return first, more, nil
}

// isMap reports whether a msgpack value is a map: fixmap, map 16 or map 32.
func isMap(b []byte) bool {
	return len(b) > 0 && (b[0]&0xf0 == 0x80 || b[0] == 0xde || b[0] == 0xdf)
}
