package arch_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestLinksBetweenPagesLead(t *testing.T) {
	t.Parallel()
	for _, path := range ourFiles(t) {
		if content, err := os.ReadFile(path); strings.HasSuffix(path, ".md") && err == nil {
			report(t, linkFaults(path, string(content), leads))
		}
	}
}

func TestLicenceOfEachPackageIsTheProjects(t *testing.T) {
	t.Parallel()
	for _, copied := range []string{"cmd/internal/cli/LICENSE", "python/LICENSE"} {
		if read(t, copied) != read(t, "LICENSE") {
			t.Errorf("%s differs from LICENSE: packages can hold only what's in their own folder, so it's a copy", copied)
		}
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// code is what looks like a link in Go and isn't one.
var code = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`")

var link = regexp.MustCompile(`\]\(([^)#\s]*)(?:#([^)]*))?\)`)

// linkFaults finds links to files and headings that aren't there; leads says which are.
func linkFaults(path, content string, leads func(file, anchor string) bool) []string {
	var faults []string
	for _, hit := range link.FindAllStringSubmatch(code.ReplaceAllString(content, ""), -1) {
		target := filepath.Join(filepath.Dir(path), cmp.Or(hit[1], filepath.Base(path)))
		if !strings.Contains(hit[1], "://") && !leads(target, hit[2]) {
			faults = append(faults, fmt.Sprintf("%s: nothing is at %s", path, hit[0][1:]))
		}
	}
	return faults
}

func leads(file, anchor string) bool {
	if anchor == "" {
		return exists(file)
	}
	content, _ := os.ReadFile(file) // a missing file has no headings
	return slices.Contains(anchors(string(content)), anchor)
}

// anchors are the names that GitHub gives to a page's headings.
func anchors(page string) (all []string) {
	page = regexp.MustCompile("(?s)```.*?```").ReplaceAllString(page, "")
	dropped := regexp.MustCompile(`[^\pL\pN _-]`)
	for _, heading := range regexp.MustCompile(`(?m)^#+ (.*)`).FindAllStringSubmatch(page, -1) {
		all = append(all, strings.ReplaceAll(dropped.ReplaceAllString(strings.ToLower(heading[1]), ""), " ", "-"))
	}
	return all
}

func read(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("..", "..", filepath.FromSlash(name)))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func TestArchitecturePageNamesNoMissingFile(t *testing.T) {
	t.Parallel()
	page := read(t, "docs/architecture.md")
	for _, hit := range namedPath.FindAllStringSubmatch(page, -1) {
		if !exists("../../"+hit[1]) && !exists("../../python/src/snakepit/"+hit[1]) {
			t.Errorf("docs/architecture.md names %s, which isn't there", hit[1])
		}
	}
}

// namedPath is code that has a slash, or that is a private name of the Python package.
var namedPath = regexp.MustCompile("`([\\w.]+/[\\w./]+|_[\\w.]+)`")
