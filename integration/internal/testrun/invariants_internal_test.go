package main

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestEachTwelfthHasTheTestsThatADesignNames(t *testing.T) {
	checkout(t, map[string]string{"sample/sample_test.go": sampleTests, "sample/DESIGN.md": "| it holds | `TestSlow` |"})
	for part := 1; part <= twelfths; part++ {
		if tests, err := chosenTests("Test", strconv.Itoa(part)); err != nil || len(tests) != 1 {
			t.Errorf("twelfth %d has %v, %v", part, tests, err)
		}
	}
}

var (
	// A Go test's first statement has its mark. A Python test has its marks before it.
	goTestHead     = regexp.MustCompile(`(?m)^func (Test\w+)\(.*\n.*`)
	pythonTestHead = regexp.MustCompile(`(?m)(?:^ *@.*\n)*^ *(?:async )?def (test_\w+)`)
	slowModule     = regexp.MustCompile(`(?m)^pytestmark = .*slow`)
)

// isInEachRun reports whether every .ci/run has a test, provided that a DESIGN.md names it.
func isInEachRun(path, head, name, makefile string) bool {
	switch {
	case strings.HasSuffix(path, ".py"):
		return strings.HasPrefix(path, sdkTests) && !strings.Contains(head, "mark.slow")
	case strings.HasPrefix(path, "integration/releases/"):
		return strings.Contains(head, "slow.Test") || strings.Contains(makefile, "^"+name+"$$")
	}
	return !strings.HasPrefix(path, "integration/models/") && !strings.Contains(head, "slow.Libraries")
}

func TestCIRunsEachTestThatADesignNames(t *testing.T) {
	t.Chdir("../../..")
	missing, err := findInvariants()
	if err != nil || len(missing) == 0 {
		t.Fatalf("%d tests are named, %v", len(missing), err)
	}
	skips, err := readList(skipsFile)
	if err != nil {
		t.Fatal(err)
	}
	makefile, err := os.ReadFile("integration/tests.mk")
	if err != nil {
		t.Fatal(err)
	}
	remove := func(head *regexp.Regexp) func(string) error {
		return func(path string) error {
			text, err := os.ReadFile(path)
			if slowModule.Match(text) {
				return err
			}
			for _, found := range head.FindAllStringSubmatch(string(text), -1) {
				maySkip := slices.ContainsFunc(skips, func(e entry) bool { return e.test == found[1] })
				if !maySkip && isInEachRun(path, found[0], found[1], string(makefile)) {
					delete(missing, found[1])
				}
			}
			return err
		}
	}
	for suffix, head := range map[string]*regexp.Regexp{"_test.go": goTestHead, ".py": pythonTestHead} {
		if err := eachFile(suffix, remove(head)); err != nil {
			t.Fatal(err)
		}
	}
	for name := range missing {
		t.Errorf("a DESIGN.md names %s, which doesn't exist or isn't in each run of .ci/run", name)
	}
}
