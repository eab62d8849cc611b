package arch_test

import (
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
	"testing"
)

// Only these packages can be imported by others. The manual shows those for users.
var (
	forUsers = []string{
		".", "host/embed", "host/client", "host/snakepittest", "host/events", "host/s3", "host/sqlite", "host/postgres",
		"plugin/worker", "plugin/lane/lanetest", "proto/errdefs", "proto/values", "cluster/link", "adapters/interpreter",
	}
	notForUsers = []string{"host", "host/assembly", "plugin", "plugin/lane", "cluster", "adapters/python", "adapters/exec", "docs", "python"}
)

// What the comment of a package that can be imported says of its audience. The second stands in its
// first sentence, which is all that a list of packages shows.
const (
	saysForUsers    = "This package is for programs that use Snakepit."
	saysNotForUsers = " (not for users) "
)

func TestEveryPackageSaysWhomItIsFor(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		dir := path.Clean(p.name())
		if p.generated() || p.Name == "main" || isPrivate(dir) {
			continue
		}
		want := saysForUsers
		if slices.Contains(notForUsers, dir) {
			want = "Package " + p.Name + saysNotForUsers
		} else if !slices.Contains(forUsers, dir) {
			t.Errorf("%s can be imported by others; put it under an internal folder", p.ImportPath)
		}
		if !strings.Contains(packageComment(t, p), want) {
			t.Errorf("%s: the package's comment lacks %q", p.ImportPath, want)
		}
	}
}

// isPrivate reports whether nothing in a folder is promised to other programs.
func isPrivate(dir string) bool {
	parts := strings.Split(dir, "/")
	return parts[0] == "integration" || parts[0] == "examples" || slices.Contains(parts, "internal") || slices.Contains(parts, "testdata")
}

// packageComment is a package's comment on one line.
func packageComment(t *testing.T, p pkg) string {
	t.Helper()
	var words []string
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), path.Join(p.Dir, name), nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		words = append(words, strings.Fields(file.Doc.Text())...)
	}
	return strings.Join(words, " ")
}
