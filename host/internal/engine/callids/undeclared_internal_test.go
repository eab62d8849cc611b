package callids

import (
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/host/internal/engine/results"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestResultInDoubtIsWholeUnlessItsIDIsTheTokensOwn(t *testing.T) {
	t.Parallel()
	tools := []driver.OfferedTool{{Pool: "ml", Tool: driver.Tool{Name: "me", OutputSchema: `{"properties":{}}`}}}
	table := &Table{results: results.NewTable(0), engine: Engine{Tools: func() []driver.OfferedTool { return tools }}}
	table.results.Add(results.Call{ID: "unnamed"})
	table.results.Add(results.Call{ID: "named", Named: true})
	ann := identity.Caller{Kind: identity.Token, Name: "ann", Role: "call"}.Encode()
	ops := identity.Caller{Kind: identity.Token, Name: "ops", Role: "operate"}.Encode()
	bob := identity.Caller{Kind: identity.JWT, Name: "bob", Role: "call"}.Encode()
	failure := errdefs.ToProto(errdefs.New(errdefs.NotFound, "no user"))
	for _, c := range []struct {
		reader, id, resumes string
		kept                *keptresults.Result
		isRefused           bool
	}{
		{reader: ops, id: "order", kept: &keptresults.Result{}, isRefused: true},
		{reader: ops, id: "ann/order", kept: &keptresults.Result{}, isRefused: true},
		{reader: ops, id: "unnamed", kept: &keptresults.Result{}, isRefused: true},
		{reader: ops, id: "named", resumes: "me", kept: &keptresults.Result{}, isRefused: true},
		{reader: ops, id: "unnamed", resumes: "me", kept: &keptresults.Result{Whole: true}, isRefused: true},
		{reader: ops, id: "order", kept: &keptresults.Result{Error: failure, Chunks: [][]byte{{0x80}}}, isRefused: true},
		{reader: ann, id: "ann/order", kept: &keptresults.Result{Whole: true}, isRefused: true},
		{reader: ann, id: "ann/order", kept: &keptresults.Result{}},
		{reader: bob, id: "jwt:bob/order", kept: &keptresults.Result{}},
		{reader: ann, id: jobs.RunID("1-nonce-1"), kept: &keptresults.Result{}},
		{reader: ops, id: "mcp-task-0123", kept: &keptresults.Result{}},
		{reader: ops, id: "unnamed", resumes: "me", kept: &keptresults.Result{}},
		{reader: ops, id: "order", kept: &keptresults.Result{Declared: true}},
		{reader: ops, id: "order", kept: &keptresults.Result{Error: failure}},
		{reader: ops, id: "order", kept: &keptresults.Result{Dropped: true}},
		{reader: identity.Local, id: "order", kept: &keptresults.Result{Whole: true}},
	} {
		c.kept.Tool = "me"
		l := lookup{Table: table, Caller: Caller{Request: driver.Request{Identity: c.reader, CallID: c.id, ResumedTool: c.resumes}}}
		if err := l.checkFields(c.kept); (err != nil) != c.isRefused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
