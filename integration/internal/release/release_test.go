package release_test

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

func TestEachReleaseIsListedOnceByItsFullHash(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, r := range release.All() {
		if !regexp.MustCompile(`^[0-9a-f]{40}$`).MatchString(string(r)) || seen[r.String()] {
			t.Errorf("releases.txt: %q is no full hash, or stands twice", string(r))
		}
		seen[r.String()] = true
	}
	if !seen["befe254"] || !seen["e02d026"] {
		t.Errorf("releases.txt has lost a release: %v", release.All())
	}
}

func TestCloneWithoutTheReleaseIsToldHowToFetchIt(t *testing.T) {
	t.Parallel()
	_, err := release.Release(strings.Repeat("1", 40)).Files(t.Context(), ".")
	if err == nil || !strings.Contains(err.Error(), "git fetch --unshallow") {
		t.Errorf("got %v", err)
	}
}

func TestCacheEntryIsMadeOnceAndNeverInPart(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	r, interrupted := release.All()[0], errors.New("interrupted")
	writing := func(text string, result error) func(string) error {
		return func(path string) error { return errors.Join(os.WriteFile(path, []byte(text), 0o600), result) }
	}
	if _, err := r.Cached("entry", writing("half", interrupted)); !errors.Is(err, interrupted) {
		t.Fatalf("got %v, want the error of create", err)
	}
	for _, text := range []string{"first", "second"} {
		path, err := r.Cached("entry", writing(text, nil))
		if err != nil {
			t.Fatal(err)
		}
		if content, err := os.ReadFile(path); string(content) != "first" {
			t.Errorf("the entry has %q, %v", content, err)
		}
		if left, err := os.ReadDir(filepath.Dir(path)); len(left) != 1 {
			t.Errorf("the cache has %v, %v", left, err)
		}
	}
}

func TestExceptionNeedsAReleaseAndAReason(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"befe254 knob wait":            "list:2: an exception needs a subject and a reason",
		"befe254 # it was wrong":       "list:2: an exception needs a subject and a reason",
		"knob wait # it was wrong":     `list:2: "knob" is no release`,
		"1234567 knob wait # it's new": `list:2: "1234567" is no release`,
	} {
		if _, err := release.ParseExceptions("list", "# a comment\n"+line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", line, err, want)
		}
	}
}

func TestExceptionAppliesToItsReleaseOrToAll(t *testing.T) {
	t.Parallel()
	first, second := release.All()[0], release.All()[1]
	got, err := release.ParseExceptions("list", first.String()+" knob wait # too short\n\nall  flag -x # a typo\n")
	if err != nil || len(got) != 2 {
		t.Fatalf("got %v, %v", got, err)
	}
	if want := (release.Exception{Release: "all", What: "flag -x", Reason: "a typo", Where: "list:3"}); got[1] != want {
		t.Errorf("got %+v, want %+v", got[1], want)
	}
	if !got[0].AppliesTo(first) || got[0].AppliesTo(second) || !got[1].AppliesTo(first) || !got[1].AppliesTo(second) {
		t.Errorf("%+v apply to the wrong releases", got)
	}
}
