package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// fault is something that a program relied on and that isn't as it was.
type fault struct{ name, text string }

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

func run(ctx context.Context, stdout, stderr io.Writer) int {
	faults, err := check(ctx)
	if err != nil {
		_, _ = fmt.Fprintln(stderr, "compat:", err)
		return 2
	}
	_, _ = io.WriteString(stdout, report(faults))
	if len(faults) > 0 {
		return 1
	}
	return 0
}

// check holds the module in the working directory against the last release, and drops what is allowed.
func check(ctx context.Context) ([]fault, error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	exceptions, err := readExceptions(root)
	if err != nil {
		return nil, err
	}
	old, err := baselineOf(ctx, root, release.Newest())
	if err != nil {
		return nil, fmt.Errorf("look up what release %s had: %w", release.Newest(), err)
	}
	faults, err := compareNames(ctx, root, old)
	if err != nil {
		return nil, err
	}
	examples, err := runExamples(ctx, root, old.manual, exceptions)
	return append(without(faults, exceptions), examples...), err
}

func compareNames(ctx context.Context, root string, old baseline) ([]fault, error) {
	var libraries, program, wire, python []fault
	checks, ctx := errgroup.WithContext(ctx)
	checks.Go(func() (err error) { // one after the other: both compile the same packages
		if libraries, err = compareLibraries(ctx, root, old); err == nil {
			program, err = compareProgram(ctx, root, old)
		}
		return err
	})
	checks.Go(func() (err error) {
		wire, err = brokenWire(ctx, root, old.path("proto"), filepath.Join(root, "proto"))
		return err
	})
	checks.Go(func() (err error) {
		python, err = comparePython(ctx, root, root, old)
		return err
	})
	err := checks.Wait()
	return slices.Concat(libraries, wire, python, program), err
}

func report(faults []fault) string {
	if len(faults) == 0 {
		return fmt.Sprintf("what the manual of release %s shows runs with this tree\n", release.Newest())
	}
	var b strings.Builder
	for _, f := range faults {
		fmt.Fprintf(&b, "%s\n    %s\n", f.name, strings.ReplaceAll(f.text, "\n", "\n    "))
	}
	fmt.Fprintf(&b, `
A program that follows the manual of release %s may rely on each of these. Put it back, unless users gain by the
change. If they do, give the step in CHANGELOG.md, and add a line to %s.
`, release.Newest(), allowedFile)
	return b.String()
}
