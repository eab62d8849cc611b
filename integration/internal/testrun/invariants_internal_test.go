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

func TestCIRunsEachTestThatADesignNames(t *testing.T) {
	t.Chdir("../../..")
	missing, err := findInvariants()
	if err != nil || len(missing) == 0 {
		t.Fatalf("%d tests are named, %v", len(missing), err)
	}
	remove := func(head *regexp.Regexp) func(string) error {
		return func(path string) error {
			text, err := os.ReadFile(path)
			isInFolder := func(folder string) bool { return strings.HasPrefix(path, "integration/"+folder+"/") }
			if slices.ContainsFunc([]string{"models", "installers"}, isInFolder) || slowModule.Match(text) {
				return err
			}
			for _, found := range head.FindAllStringSubmatch(string(text), -1) {
				if !strings.Contains(found[0], "slow.Libraries") && !strings.Contains(found[0], "mark.slow") {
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
