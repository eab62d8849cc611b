package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	sdkSource = "python/src/"
	sdkTests  = "python/tests/"
)

// printChanged prints what `make check` examines in one language: Go's packages, or the SDK's test files.
func printChanged(ctx context.Context, language, base string, out io.Writer) error {
	files, err := changedFiles(ctx, base)
	if err != nil {
		return err
	}
	choose := packageOf
	if language == "python" {
		choose = pythonTestsOf
	}
	var all []string
	for _, file := range files {
		some, err := choose(file)
		if err != nil {
			return err
		}
		all = append(all, some...)
	}
	slices.Sort(all)
	_, err = fmt.Fprintln(out, strings.Join(slices.Compact(all), " "))
	return err
}

// changedFiles returns the files that differ from the commit base, with those that Git doesn't track yet.
// If base is empty, it compares with the last commit. If no tracked file differs from that, it takes that commit's files.
func changedFiles(ctx context.Context, base string) ([]string, error) {
	tracked, err := gitFiles(ctx, "diff", "-z", "--name-only", "--no-renames", cmp.Or(base, "HEAD"), "--")
	if err == nil && base == "" && len(tracked) == 0 {
		tracked, err = gitFiles(ctx, "show", "-z", "--format=", "--name-only", "--no-renames", "--first-parent")
	}
	if err != nil {
		return nil, err
	}
	untracked, err := gitFiles(ctx, "ls-files", "-z", "--others", "--exclude-standard")
	return append(tracked, untracked...), err
}

func gitFiles(ctx context.Context, args ...string) ([]string, error) {
	cmd := exec.CommandContext(ctx, "git", args...) //nolint:gosec // the base is the developer's own
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("git %s: %w", args[0], err)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 }), nil
}

// packageOf returns the package that a file belongs to, which is the nearest one above it. So a package has its test data
// and the files that it embeds. The root's package has only its Go files, and the SDK's modules belong to no package.
func packageOf(file string) ([]string, error) {
	switch {
	case slices.Contains([]string{"go.mod", "go.sum", ".golangci.yml"}, file):
		return []string{"./..."}, nil
	case path.Dir(file) == "." && path.Ext(file) == ".go":
		return []string{"."}, nil
	case strings.HasPrefix(file, sdkSource) || strings.HasPrefix(file, sdkTests):
		return nil, nil
	}
	folder, _, _ := strings.Cut(path.Dir(file)+"/", "/testdata/")
	for folder = path.Clean(folder); folder != "."; folder = path.Dir(folder) {
		if sources, err := filepath.Glob(folder + "/*.go"); err != nil || len(sources) > 0 {
			return []string{"./" + folder}, err
		}
	}
	return nil, nil
}

// pythonTestsOf returns the SDK's test files for a changed file. For a module, these are the files that import the
// module or have its name in theirs. If there are none, they are the files for the module's folder, and so on upwards.
func pythonTestsOf(file string) ([]string, error) {
	if path.Ext(file) != ".py" {
		return nil, nil
	}
	if strings.HasPrefix(file, sdkTests+"test_") {
		return filepath.Glob(file) // Nothing, if the file was deleted.
	}
	module, inSDK := strings.CutPrefix(file, sdkSource)
	if !inSDK {
		module, inSDK = strings.CutPrefix(file, sdkTests)
	}
	for module = strings.TrimSuffix(module, ".py"); inSDK && module != "."; module = path.Dir(module) {
		if tests, err := testsThatName(module); err != nil || len(tests) > 0 {
			return tests, err
		}
	}
	return nil, nil
}

// testsThatName returns the test files that import a module, given as a path, or that have its name in theirs.
func testsThatName(module string) ([]string, error) {
	dotted := func(p string) string { return regexp.QuoteMeta(strings.ReplaceAll(p, "/", ".")) }
	name := path.Base(module)
	imports := regexp.MustCompile(fmt.Sprintf(`(?m)^(from|import) %s\s|^from %s import (\([^)]*|.*)\b%s\b`,
		dotted(module), dotted(path.Dir(module)), regexp.QuoteMeta(name)))
	tests, err := filepath.Glob(sdkTests + "test_*.py")
	if err != nil {
		return nil, err
	}
	var found []string
	for _, test := range tests {
		text, err := os.ReadFile(test)
		if err != nil {
			return nil, err
		}
		words := strings.Split(strings.TrimSuffix(path.Base(test), ".py"), "_")
		if imports.Match(text) || slices.Contains(words, strings.TrimPrefix(name, "_")) {
			found = append(found, test)
		}
	}
	return found, nil
}
