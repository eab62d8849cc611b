//go:build integration && unix

package releases_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
	"github.com/snakepit-go/snakepit/integration/program"
)

// TestHostAndSDKAreUpgradedSeparately pairs the last release's program with today's SDK, and the other way round.
func TestHostAndSDKAreUpgradedSeparately(t *testing.T) {
	t.Parallel()
	old, today := versions(t, release.Newest())
	old.sdk, today.sdk = today.sdk, old.sdk
	old, today = inNewFolder(t, old, today)
	for name, v := range map[string]version{"released": old, "today": today} {
		for _, start := range []string{"exec", "fork"} {
			t.Run(name+"/"+start, func(t *testing.T) {
				t.Parallel()
				data := name + "-" + start
				h := v.serve(t, data, "--set", "start="+start)
				wantOwnSDK(t, v, data)
				h.stop(t)
			})
		}
	}
	found := today.must(t, "examined", "doctor", "keeper.py", "--set", "python="+program.Python(t), "--set", "env=PYTHONPATH="+today.sdk)
	if !strings.Contains(found, "snakepit install-sdk") {
		t.Errorf("the doctor doesn't warn of the old SDK:\n%s", found)
	}
}
