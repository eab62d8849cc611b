package arch_test

import (
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
	"testing"
)

// The packages that others are meant to import.
var (
	forUsers = []string{
		".", "host/embed", "host/client", "host/snakepittest", "host/events", "host/logging", "plugin/worker", "proto/errdefs", "proto/values", "cluster/link",
		"adapters/interpreter", "host/s3", "host/sqlite", "host/postgres",
	}
	forBackends = []string{"host", "host/driver", "host/hosttest", "plugin/lane/lanetest", "proto/snakepit/v1"}
)

// What the comment of a package that can be imported says of its audience. The last two stand in its
// first sentence, which is all that a list of packages shows.
const (
	saysForUsers    = "This package is for programs that use Snakepit."
	saysForBackends = " (for authors of backends) "
	saysKept        = " (not for users) "
)

func TestEveryPackageSaysWhomItIsFor(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		dir := path.Clean(p.name())
		if p.generated() || p.Name == "main" || isPrivate(dir) {
			continue
		}
		want := audienceOf(dir)
		if want != saysForUsers {
			want = "Package " + p.Name + want
		}
		if !strings.Contains(packageComment(t, p), want) {
			t.Errorf("%s: the package's comment lacks %q", p.ImportPath, want)
		}
	}
}

func audienceOf(dir string) string {
	switch {
	case slices.Contains(forUsers, dir):
		return saysForUsers
	case slices.Contains(forBackends, dir):
		return saysForBackends
	}
	return saysKept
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
