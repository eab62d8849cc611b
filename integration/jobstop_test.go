//go:build integration && linux

package integration_test

import (
	"strings"
	"testing"
)

func TestStopNamesTheJobThatItWaitsForUntilItIsForced(t *testing.T) {
	t.Parallel()
	d := choreDoors(t)
	d.must(t, "submit", "wait", "--id", "report")
	eventually(t, "the job runs", func() bool { return strings.Contains(d.must(t, "jobs", "--state", "running"), "3/10") })
	eventually(t, "the command names the job", func() bool {
		o := d.run(t, "stop", "--timeout", "500ms")
		return o.code == 1 && strings.Contains(o.stderr, `or after 15m0s: "report"`)
	})
	d.wantOutput(t, "status", `"report"`)
	d.wantOutput(t, "call describe code=007", "'007'")
	d.wantOutput(t, "stop --force", "stopped")
}
