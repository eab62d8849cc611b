package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestTimedTestsAreFoundThroughTheirHelpers(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	for name, source := range map[string]string{
		"a_test.go": `package p
			func TestItself(t *testing.T) { timed.Within(t, "", 0, 0) }
			func TestThroughTwo(t *testing.T) { t.Run("", func(t *testing.T) { outer(t) }) }
			func TestWithout(t *testing.T) { plain() }`,
		"b_test.go": `package p
			func outer(t *testing.T) { host{}.judge(t); outer(t) }
			func (host) judge(t *testing.T) { _ = timed.IsJudged() }
			func plain() {}`,
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got, err := timedTests(folder)
	if want := []string{"TestItself", "TestThroughTwo"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
	if got, err := timedTests(t.TempDir()); err == nil {
		t.Errorf("a folder without such tests gives %v and no error", got)
	}
}
