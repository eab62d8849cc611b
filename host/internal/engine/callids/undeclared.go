package callids

import (
	"context"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/forms"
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

// formOfRuns returns the form of a named call's run. Without one, the result is what the first caller has asked for.
func (t *Table) formOfRuns() driver.Form {
	if t.cfg.KeepsBothForms != nil && t.cfg.KeepsBothForms() {
		return driver.FormBoth
	}
	return 0
}

// checkFields refuses a token at once if no result of this host can have a form for it. Otherwise guard decides.
func (l *lookup) checkFields(first *keptresults.Result) error {
	if l.formOfRuns() != driver.FormBoth && l.hidesPlain(first) {
		return Undeclared()
	}
	return nil
}

// guard keeps from a token each message that may have undeclared fields, such as those of an earlier SDK's worker.
func (l *lookup) guard(first *keptresults.Result, run driver.Running) driver.Running {
	if l.hidesPlain(first) {
		return onlyForAll{run}
	}
	return run
}

// onlyForAll passes on only the results and chunks that have a form for every reader.
type onlyForAll struct{ driver.Running }

// Recv implements driver.Running.
func (r onlyForAll) Recv(ctx context.Context) (driver.Message, error) {
	m, err := r.Running.Recv(ctx)
	if err == nil && len(m.Payload) > 0 && !forms.ServesAll(m.Payload) {
		refusal := Undeclared()
		r.Cancel(refusal)
		return driver.Message{}, refusal
	}
	return m, err
}

// hidesPlain reports whether the reader is a token, and a plain value of the call may have undeclared fields. If the
// result doesn't say how it was asked for, it counts as whole unless its id shows that the call was the token's own.
func (l *lookup) hidesPlain(first *keptresults.Result) bool {
	hasNoFields := first.GetDropped() || (first.GetError() != nil && len(first.GetChunks()) == 0)
	if first.GetDeclared() || hasNoFields {
		return false
	}
	reader := identity.Decode(l.Request.Identity)
	return reader.HasRole() && (first.GetWhole() || !l.isOwnID(reader)) && DeclaresFields(l.engine.Tools(), first.GetTool())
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
