package toolfunc

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"strings"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxLogged is how many bytes of an error's text are logged. The text may have parts of the
// arguments.
const maxLogged = 16 << 10

// concealed is an error whose text only the log gets.
type concealed struct {
	reason errdefs.Reason // empty: internal
	origin errdefs.Origin
	what   string // what the function did: "failed"
	text   string
	stack  string // empty: none
	cause  error  // nil: none
}

// visible turns an error of the function into the one that callers get.
func (f Function) visible(ctx context.Context, err error) error {
	var own *errdefs.Error
	if errors.As(err, &own) {
		return err
	}
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return errdefs.Ended(ctx, "while host tool "+names.Cut(f.Tool)+" ran")
	}
	reason := errdefs.Of(err).Reason
	if reason != errdefs.Internal && !errdefs.FromContext(err) {
		return err // of a class of errdefs
	}
	return f.conceal(concealed{reason: reason, origin: errdefs.OriginHostTool, what: "failed", text: err.Error(), cause: err})
}

// conceal logs an error under a new id, and returns the error that has only the id.
func (f Function) conceal(c concealed) error {
	if c.reason == "" {
		c.reason = errdefs.Internal
	}
	id := newID()
	fields := []any{"tool", f.Tool, "id", id, "error", logged(c.text)}
	if c.stack != "" {
		fields = append(fields, "stack", c.stack)
	}
	f.Log("host tool "+c.what, fields...)
	e := errdefs.New(c.reason, "host tool %s %s: internal error %s", names.Cut(f.Tool), c.what, id)
	e.Origin = c.origin
	e.Hint = "the log of the program that offers the tool has the cause under this id"
	return e.Because(c.cause)
}

func newID() string {
	var b [6]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

func logged(text string) string {
	if len(text) > maxLogged {
		text = text[:maxLogged] + "…"
	}
	return strings.ToValidUTF8(text, "\uFFFD")
}
