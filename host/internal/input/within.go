package input

import (
	"context"
	"errors"
	"iter"
	"time"
)

// errCutShort follows the last chunk of a sequence that has ended after its caller's context.
var errCutShort = errors.New("the input has ended with its context")

// Within ties a sequence to its caller's context, for [Start]; nil stays nil. A sequence that
// watches ctx returns when ctx ends, and hasn't given all of its chunks then. The tool is
// never told that such an input is complete: the end of ctx ends the call.
//
// ctx must be the caller's own. A context that is derived from it ends a moment later.
func Within(ctx context.Context, chunks iter.Seq2[any, error]) iter.Seq2[any, error] {
	if chunks == nil {
		return nil
	}
	return func(yield func(any, error) bool) {
		for chunk, err := range chunks {
			if !yield(chunk, err) {
				return
			}
		}
		at, hasDeadline := ctx.Deadline()
		pastDeadline := hasDeadline && time.Until(at) <= 0
		if pastDeadline || ctx.Err() != nil {
			yield(nil, errCutShort)
		}
	}
}
