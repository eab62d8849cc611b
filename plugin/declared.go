package plugin

import (
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// outdatedSDK says how a worker's results differ from what the operator would expect; empty: they don't.
// It concerns workers in other languages, since checkEdition refuses a Python SDK without declared results.
func outdatedSDK(r *snakepitv1.DescribeResponse, settings driver.WorkerSettings) string {
	isAsked := settings.CheckResults && !settings.DefaultCheck || settings.ResultAliases
	if r.GetDeclaresResults() || !isAsked {
		return ""
	}
	return "the workers' SDK doesn't know declared results, so it's too old to filter: HTTP and MCP get all fields that a tool returns, " +
		"and check_results and result_aliases have no effect"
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
