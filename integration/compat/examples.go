package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
)

// exampleTests are the black-box tests that take their commands and programs from the manual's pages.
const exampleTests = "^Test(GuidesWorkAsWritten|TrialOfTheClusterPageWorksWhenPasted|ProgramOfGettingStartedRunsAsItStands|" +
	"GettingStartedWorksAsWritten|GoExampleOfTheReadmeRunsAsItStands|GoPageWorksWithAClone)$"

// runExamples gives a release's manual to the tests that run the examples of the tree's own.
func runExamples(ctx context.Context, root string, released manual, exceptions []exception) ([]fault, error) {
	pages, err := released.edited(exceptions)
	if err != nil {
		return nil, err
	}
	folder, err := os.MkdirTemp("", "compat-manual-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(folder) }()
	if err := pages.write(folder); err != nil {
		return nil, err
	}
	runs := [][]string{
		{"go", "test", "-vet=off", "-count=1", "-parallel=4", "-timeout=30m", "-tags=integration", "-run", exampleTests, "./integration", "./integration/promises", "./integration/install"},
		{interpreter(root), "-m", "pytest", "-q", "-p", "no:cacheprovider", "--basetemp", folder + "/pytest", "python/tests/test_docs.py::test_examples_run"},
	}
	var faults []fault
	for _, run := range runs {
		cmd := exec.CommandContext(ctx, run[0], run[1:]...) //nolint:gosec // the commands are this program's own
		cmd.Dir, cmd.Env = root, append(os.Environ(), "SNAKEPIT_TEST_MANUAL="+folder)
		out, err := cmd.CombinedOutput()
		if _, hasFailed := errors.AsType[*exec.ExitError](err); hasFailed {
			faults = append(faults, fault{"examples", strings.TrimSpace(string(out))})
		} else if err != nil {
			return nil, err
		}
	}
	return faults, nil
}
