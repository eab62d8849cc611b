package callids

import (
	"strings"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// DeclaresFields reports whether the whole result of a tool may have more fields than its declared one. It's true
// for a tool that none of the given ones is, and false for a host tool, whose result has one form.
func DeclaresFields(tools []driver.OfferedTool, name string) bool {
	isKnown := false
	for _, t := range tools {
		if t.Name != name {
			continue
		}
		if t.Pool != "" && strings.Contains(t.OutputSchema, `"properties"`) {
			return true
		}
		isKnown = true
	}
	return !isKnown
}

// Undeclared is the error for a token that asks for the whole result of another caller's call.
func Undeclared() error {
	e := errdefs.New(errdefs.PermissionDenied, "this result may have fields that its tool doesn't declare, and a token gets only declared fields")
	e.Hint = "read it at the host's socket, or make the call with a token or with Go's option Declared"
	return e
}
