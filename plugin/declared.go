package plugin

import (
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// outdatedSDK says how a worker's results differ from what the operator would expect; empty: they don't.
func outdatedSDK(r *snakepitv1.DescribeResponse, settings driver.WorkerSettings) string {
	const cure = "; for Python, install this version's SDK with `snakepit install-sdk`"
	asked := settings.CheckResults && !settings.DefaultCheck || settings.ResultAliases
	filters := !settings.WholeResults && isPythonWithRecords(r)
	switch {
	case !r.GetDeclaresResults() && (asked || filters):
		return "the workers' SDK doesn't know declared results, so it's too old to filter: HTTP and MCP get all fields that a tool returns, " +
			"and check_results and result_aliases have no effect" + cure
	case r.GetDeclaresResults() && settings.WholeResults && !r.GetKnowsWholeResults() && isPythonWithRecords(r):
		return "the workers' SDK is too old for filter_results=false: HTTP and MCP get only the declared fields" + cure
	}
	return ""
}

// resultKnobs says which results a worker is told to refuse.
type resultKnobs struct{ strict, check bool }

// resultKnobs returns the pool's knobs. A running worker of version 1.1 keeps that version's defaults until its
// reload, since its tools were written and tested with those.
func (s *startup) resultKnobs(worker driver.Description) resultKnobs {
	k := s.spec.Settings
	if s.isSurvivor && strings.HasPrefix(worker.SDK, "1.1.") {
		return resultKnobs{strict: k.StrictResults && !k.DefaultStrict, check: k.CheckResults && !k.DefaultCheck}
	}
	return resultKnobs{strict: k.StrictResults, check: k.CheckResults}
}

// edition is the edition of the Python SDK's rules that every new worker is told to follow.
const edition = 2

// checkEdition refuses a Python worker whose SDK lacks the edition.
func checkEdition(r *snakepitv1.DescribeResponse) error {
	if r.GetEdition() == edition || r.GetRuntime() != "cpython" {
		return nil
	}
	e := errdefs.New(errdefs.StartFailed, "the workers' SDK is too old for edition %d", edition)
	e.Hint = "install this version's SDK with `snakepit install-sdk`"
	return e
}

// reportOutdatedSDK logs the text of outdatedSDK once for each pool.
func (s *startup) reportOutdatedSDK(text string) {
	if text == "" {
		return
	}
	if _, reported := s.l.undeclaring.LoadOrStore(s.spec.Pool, struct{}{}); reported {
		return
	}
	s.l.notify(s.logger, text)
}

// isPythonWithRecords reports whether a worker has a tool that may return more fields than it declares.
func isPythonWithRecords(r *snakepitv1.DescribeResponse) bool {
	return r.GetRuntime() == "cpython" && slices.ContainsFunc(r.GetTools(), func(t *snakepitv1.Tool) bool {
		return strings.Contains(t.GetOutputSchema(), `"properties"`)
	})
}
