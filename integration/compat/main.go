package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// fault is something that a program relied on and that isn't as it was.
type fault struct{ name, text string }

// findings are the faults for each release.
type findings map[release.Release][]fault

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

func run(ctx context.Context, stdout, stderr io.Writer) int {
	found, err := check(ctx)
	if err != nil {
		_, _ = fmt.Fprintln(stderr, "compat:", err)
		return 2
	}
	text, ok := report(found)
	_, _ = io.WriteString(stdout, text)
	if !ok {
		return 1
	}
	return 0
}

// check compares the module in the working directory with each release, and drops what is allowed.
func check(ctx context.Context) (findings, error) {
	exceptions, err := release.ParseExceptions(allowedFile, allowed)
	if err != nil {
		return nil, err
	}
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	olds, err := baselines(ctx, root)
	if err != nil {
		return nil, err
	}
	found, err := compare(ctx, root, olds)
	if err != nil {
		return nil, err
	}
	for r, faults := range found {
		found[r] = without(faults, r, exceptions)
	}
	return found, nil
}

// compare runs every comparison. Each of them reads the tree at root once, for all releases.
func compare(ctx context.Context, root string, olds []baseline) (findings, error) {
	var libraries, program, wire, python findings
	checks, ctx := errgroup.WithContext(ctx)
	checks.Go(func() (err error) { // one after the other: both compile the same packages
		if libraries, err = compareLibraries(ctx, root, olds); err == nil {
			program, err = compareProgram(ctx, root, olds)
		}
		return err
	})
	checks.Go(func() (err error) {
		wire, err = compareWire(ctx, root, olds)
		return err
	})
	checks.Go(func() (err error) {
		python, err = comparePython(ctx, root, root, olds)
		return err
	})
	if err := checks.Wait(); err != nil {
		return nil, err
	}
	found := findings{}
	for _, old := range olds {
		r := old.release
		found[r] = slices.Concat(libraries[r], wire[r], python[r], program[r])
	}
	return found, nil
}

// report returns what is printed, and whether no release has a fault.
func report(found findings) (text string, ok bool) {
	var b strings.Builder
	ok = true
	for _, r := range release.All() {
		if len(found[r]) == 0 {
			fmt.Fprintf(&b, "what ran with release %s runs with this tree\n", r)
		}
		for _, f := range found[r] {
			ok = false
			fmt.Fprintf(&b, "%s %s\n    %s\n", r, f.name, strings.ReplaceAll(f.text, "\n", "\n    "))
		}
	}
	if !ok {
		fmt.Fprintf(&b, `
Programs that ran with the named release may rely on each of these. Put it back: keep a name that has moved or was
renamed as an alias. If the release was wrong, add a line to %s: RELEASE NAME # REASON.
`, allowedFile)
	}
	return b.String(), ok
}
