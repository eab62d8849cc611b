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
