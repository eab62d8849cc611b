package plugin

import (
	"slices"
	"strings"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// warnOfUndeclaredResults says once for each pool that its workers send results as their tools
// return them, where the operator would expect otherwise.
func (s *startup) warnOfUndeclaredResults(r *snakepitv1.DescribeResponse) {
	asked := s.spec.Settings.CheckResults || s.spec.Settings.ResultAliases
	if r.GetDeclaresResults() || !asked && !isPythonWithRecords(r) {
		return
	}
	_, warned := s.l.undeclaring.LoadOrStore(s.spec.Pool, struct{}{})
	if !warned {
		s.logger.Warn("the workers' SDK doesn't know declared results: HTTP and MCP get all fields that a tool returns, " +
			"and check_results and result_aliases have no effect; for Python, install this version's SDK with `snakepit install-sdk`")
	}
}

// isPythonWithRecords reports whether a worker has a tool that may return more fields than it declares.
func isPythonWithRecords(r *snakepitv1.DescribeResponse) bool {
	return r.GetRuntime() == "cpython" && slices.ContainsFunc(r.GetTools(), func(t *snakepitv1.Tool) bool {
		return strings.Contains(t.GetOutputSchema(), `"properties"`)
	})
}
