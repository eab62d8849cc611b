package snakepit

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// SessionCopier is a [Caller] that can copy sessions. The callers of host/embed, host/client and
// host/snakepittest implement it.
type SessionCopier interface {
	CopySession(ctx context.Context, from, to string) error
}

// CopySession opens the session to with the settings, the state and the memory of the session from. From then
// on the two sessions are independent. It blocks until the earlier calls of from have ended, and the copy is
// recorded. A copy shares the stored chunks of its source, so it takes no further room until it changes.
//
// Errors: session_not_found and session_expired for from; exists if to is open; conflict if the ids
// are the same; session_quota; call_cycle in a host tool that runs for a call of from; unimplemented for a
// Caller that isn't a [SessionCopier]. After an error with may_have_run,
// the copy may exist.
func CopySession(ctx context.Context, sp Caller, from, to string) error {
	c, ok := sp.(SessionCopier)
	if !ok {
		return errdefs.New(errdefs.Unimplemented, "a %T can't copy sessions", sp)
	}
	return c.CopySession(ctx, from, to)
}

// CallerSession returns the session in which a host tool was called, given that tool's context. The id has the
// name of the caller's token in front, as in "shop/cart-1". It's empty for a call without a session.
// An interpreter's cell can't choose it, so a tool can use it to decide whose data it gives out.
func CallerSession(ctx context.Context) string { return identity.SessionOf(ctx) }
