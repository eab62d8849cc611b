package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

const (
	skipsFile = "integration/skips.txt"
	// resultsVariable names the folder for results; empty: they aren't kept.
	resultsVariable = "TEST_RESULTS"
	// twelfthVariable chooses a part of the marked tests; empty: all.
	twelfthVariable = "TWELFTH"
)

// errRed ends a run whose failures have been printed.
var errRed = errors.New("tests have failed")

func main() {
	err := run(context.Background(), os.Args[1:], os.Stdout)
	if err == nil {
		return
	}
	if !errors.Is(err, errRed) {
		_, _ = fmt.Fprintln(os.Stderr, "testrun:", err)
	}
	os.Exit(1)
}

func run(ctx context.Context, args []string, out io.Writer) error {
	switch {
	case len(args) > 2 && args[0] == "go":
		return runAll(ctx, args[1], args[2:], out)
	case len(args) > 2 && args[0] == "marked":
		return runMarked(ctx, args[1], args[2], args[3:], out)
	case len(args) > 1 && args[0] == "changed":
		return printChanged(ctx, args[1], strings.Join(args[2:], ""), out)
	case len(args) == 2 && args[0] == "report":
		return reportOn(args[1], isCI(os.Getenv("CI")) && os.Geteuid() == 0, out)
	}
	return errors.New("usage: testrun go STEP ARGUMENT… | testrun marked STEP MARK ARGUMENT… | testrun changed go|python [BASE] | testrun report FOLDER")
}

func isCI(value string) bool { return value != "" && value != "false" && value != "0" }
