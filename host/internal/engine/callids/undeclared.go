package callids

import (
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/toolhints"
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

// checkFields refuses a token a result that may have undeclared fields. If the result doesn't say how it was asked for,
// it counts as whole unless its id shows that the call was the token's own.
func (l *lookup) checkFields(first *keptresults.Result) error {
	hasNoFields := first.GetDropped() || (first.GetError() != nil && len(first.GetChunks()) == 0)
	if first.GetDeclared() || hasNoFields {
		return nil
	}
	reader := identity.Decode(l.Request.Identity)
	if !reader.HasRole() || (!first.GetWhole() && l.isOwnID(reader)) || !DeclaresFields(l.engine.Tools(), first.GetTool()) {
		return nil
	}
	return Undeclared()
}

// isOwnID reports whether the request's id has the reader's prefix, which a JWT's ids always have, or is a random id that
// only its maker asks for: that of an MCP task, of a stored job's attempt, or of an unnamed call that its client resumes.
func (l *lookup) isOwnID(reader identity.Caller) bool {
	id := l.Request.CallID
	hasOwnPrefix := reader.Kind == identity.JWT || strings.HasPrefix(id, reader.Name+"/")
	if hasOwnPrefix || strings.HasPrefix(id, toolhints.TaskPrefix) || jobs.IsRunID(id) {
		return true
	}
	e := l.results.Find(id)
	return e != nil && !e.Named && l.Request.ResumedTool != ""
}
