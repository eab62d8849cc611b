package snakepit

import (
	"context"
	"fmt"
	"strings"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// AllowZeros lets None and a missing field leave any Go variable zero, as encoding/json does. Without an option they fit
// only a pointer, an interface, and a field that is marked omitempty or omitzero; None also fits a slice and a map. Elsewhere the call fails
// with invalid_result, although the tool has run. AllowZeros undoes an earlier [Complete] or [Strict].
func AllowZeros() CallOption {
	return func(o *CallOptions) { o.Rules.Zeros, o.Rules.Complete, o.Rules.Strict = true, false, false }
}

// Complete is stricter than the default. A call also fails with invalid_result where its result, or a chunk,
// has None for a variable that is neither a pointer nor an interface. A field may be
// missing if it's a pointer, an interface, or marked omitempty or omitzero. A name in a tag must match in case.
// The tool has run by then. Generated clients always set this option.
func Complete() CallOption { return func(o *CallOptions) { o.Rules.Complete = true } }

// Strict is [Complete], and also refuses a field of the result for which the struct has no field.
func Strict() CallOption {
	return func(o *CallOptions) { o.Rules.Complete, o.Rules.Strict = true, true }
}

// DecodeResultBy is [DecodeResult] by the rules of [CallOptions]. It's for implementations of [Caller].
func DecodeResultBy(rules values.Rules, result []byte, out any) error {
	return decodeResult(rules.Decode, result, out)
}

// CheckTools reports whether the tools of sp still fit the types that a client was generated from. It's
// for the code that `snakepit gen go` writes. It runs no tool, and of the options only [Pool] counts.
// It fails with conflict, and the message lists the differences that matter to the client.
//
// These changes in Python fit: a new tool, optional argument or field of a result; another docstring; an
// argument that takes more; a result that gives less, as int in place of int | None.
//
// These don't fit:
//
//   - A tool, an argument or a field is renamed or removed, or there is a new required argument.
//   - A type, dtype, rank or fixed size differs, or a stream takes the place of a result.
//   - An enum loses a value that the client may send, or gains one that it may get, or a member gets another
//     value.
//   - A default that was None or empty is something else.
//
// A call itself doesn't show each change, since a pydantic model ignores a key that it no longer has.
func CheckTools(ctx context.Context, sp Caller, generated []Tool, opts ...CallOption) error {
	running, err := sp.Tools(ctx)
	if err != nil {
		return err
	}
	var misfits []string
	for _, want := range generated {
		if want.Pool == "" {
			want.Pool = Apply(opts).Pool
		}
		misfits = append(misfits, misfitsAmong(running, want)...)
	}
	if len(misfits) == 0 {
		return nil
	}
	e := errdefs.New(errdefs.Conflict, "the running tools don't fit the generated client: %s", strings.Join(misfits, "; "))
	e.Hint = "run `snakepit gen go` again, or serve the tools that the client was generated from"
	return e
}

// misfitsAmong compares a tool with each running tool that a call of it may reach.
func misfitsAmong(running []Tool, want Tool) (misfits []string) {
	found := false
	for _, have := range running {
		if have.Name != want.Name || (want.Pool != "" && have.Pool != want.Pool) {
			continue
		}
		found = true
		for _, misfit := range tooltypes.Misfits(want.described(), have.described()) {
			misfits = append(misfits, have.title()+": "+misfit)
		}
	}
	if !found {
		return []string{want.title() + ": no such tool is served"}
	}
	return misfits
}

func (t Tool) described() tooltypes.Source {
	return tooltypes.Source{Types: t.Types, InputSchema: t.InputSchema, OutputSchema: t.OutputSchema, Stream: t.Stream, TakesChunks: t.InputStream != ""}
}

func (t Tool) title() string {
	if t.Pool == "" {
		return t.Name
	}
	return fmt.Sprintf("%s (pool %s)", t.Name, t.Pool)
}
