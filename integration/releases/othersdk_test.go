//go:build integration && unix

package releases_test

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
	"github.com/snakepit-go/snakepit/integration/program"
)

// TestHostsStartOtherVersionsOfTheSDK has subtests RELEASE/HOST/START. A host and its pool's
// environment are upgraded separately, so either may be the newer one.
func TestHostsStartOtherVersionsOfTheSDK(t *testing.T) {
	t.Parallel()
	for _, r := range release.All() {
		t.Run(r.String(), func(t *testing.T) {
			t.Parallel()
			old, today := versions(t, r)
			old.sdk, today.sdk = today.sdk, old.sdk
			old, today = inNewFolder(t, old, today)
			for name, v := range map[string]version{"released": old, "today": today} {
				for _, start := range []string{"exec", "fork"} {
					t.Run(name+"/"+start, func(t *testing.T) { servesWithItsSDK(t, v, name+"-"+start, start) })
				}
			}
			if !hasMemory(r) {
				t.Run("today/warning", func(t *testing.T) { warnsOfUndeclaredResults(t, today) })
			}
		})
	}
}

func servesWithItsSDK(t *testing.T, v version, data, start string) {
	t.Helper()
	h := v.serve(t, data, "--set", "start="+start)
	if got := v.must(t, data, "call", "sdk"); !strings.HasPrefix(got, v.sdk) {
		t.Errorf("the workers run the SDK at %s, want that in %s", got, v.sdk)
	}
	h.stop(t)
}

func warnsOfUndeclaredResults(t *testing.T, v version) {
	t.Helper()
	h := v.serve(t, "warning", "--set", "check_results=true", "--workers", "2")
	if status := v.must(t, "warning", "status"); !strings.Contains(status, "too old to filter") {
		t.Errorf("the status doesn't tell of the SDK:\n%s", status)
	}
	h.stop(t)
	if got := strings.Count(h.log.String(), "doesn't know declared results"); got != 1 {
		t.Errorf("%d warnings that the SDK ignores check_results, want 1:\n%s", got, &h.log)
	}
}

func TestBuilderKnowsTheVersionOfEachReleasesSDK(t *testing.T) {
	t.Parallel()
	builder := readFile(t, os.DirFS(program.Root(t)), "python/build_environment/sdkversion.py")
	known := regexp.MustCompile(`(?m)^RELEASED = .*`).Find(builder)
	for _, r := range release.All() {
		project := readFile(t, filesOf(t, r), "python/pyproject.toml")
		if quoted := regexp.MustCompile(`(?m)^version = (".+")$`).FindSubmatch(project)[1]; !bytes.Contains(known, quoted) {
			t.Errorf("add %s, the version of %s, to RELEASED in python/build_environment/sdkversion.py", quoted, r)
		}
	}
}
