package arch_test

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// The packages that others are meant to import. Only these may get new exported names.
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

// addedNames lists the exported names that no release has, and that had to be added all the same.
const addedNames = "integration/arch/testdata/added.txt"

func TestNewCodeIsPrivate(t *testing.T) {
	t.Parallel()
	known := map[string]bool{}
	for _, r := range release.All() {
		files, err := r.Files(t.Context(), "../..")
		if err != nil {
			t.Skipf("it needs the history, which an archive or a shallow clone lacks: %v", errors.Unwrap(err))
		}
		maps.Copy(known, exportedNames(t, files, goFiles(t, files)))
	}
	var ours []string
	for _, file := range ourFiles(t) {
		if exists(file) {
			ours = append(ours, strings.TrimPrefix(file, "../../"))
		}
	}
	report(t, exportFaults(exportedNames(t, os.DirFS("../.."), ours), known, read(t, addedNames)))
}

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

func TestPlantedExportsAreFound(t *testing.T) {
	t.Parallel()
	namesIn := func(file, source string) map[string]bool {
		return exportedNames(t, fstest.MapFS{file: {Data: []byte(source)}}, []string{file})
	}
	const old = "package pool\ntype Pool struct{ Size int }\n"
	released := namesIn("host/pool/a.go", old)
	for name, tt := range map[string]struct{ file, source, listed, want string }{
		"nothing new":           {"host/pool/b.go", old + "func f() {}\ntype t struct{ A int }\nfunc (t) M() {}", "", ""},
		"a function":            {"host/pool/a.go", old + "func F() {}", "", "host/pool.F"},
		"a constant":            {"host/pool/a.go", old + "const a, B = 1, 2", "", "host/pool.B"},
		"a method":              {"host/pool/a_windows.go", old + "func (*Pool) M() {}", "", "host/pool.Pool.M"},
		"a field":               {"host/pool/a.go", "package pool\ntype Pool struct{ Size, More int }", "", "host/pool.Pool.More"},
		"an embedded field":     {"host/pool/a.go", "package pool\ntype Pool struct{ *sync.Mutex }", "", "host/pool.Pool.Mutex"},
		"a package":             {"host/new/a.go", "package new", "", "package host/new"},
		"a private package":     {"host/internal/new/a.go", "package new\nfunc F() {}", "", ""},
		"a package for users":   {"host/client/a.go", "package client\nfunc F() {}", "", ""},
		"a program":             {"cmd/new/a.go", "package main\nfunc F() {}", "", ""},
		"a test":                {"host/pool/a_test.go", old + "func F() {}", "", ""},
		"a listed name":         {"host/pool/a.go", old + "func F() {}", "host/pool.F # why", ""},
		"listed without reason": {"host/pool/a.go", old + "func F() {}", "host/pool.F", "needs a reason"},
		"listed in vain":        {"host/pool/a.go", old, "host/pool.F # why", "remove the line"},
	} {
		expect(t, name, exportFaults(namesIn(tt.file, tt.source), released, tt.listed), tt.want)
	}
}

// exportFaults finds the names that neither a release nor the list has, and the list's needless lines.
func exportFaults(names, released map[string]bool, list string) (faults []string) {
	listed := map[string]bool{}
	for line := range strings.Lines(list) {
		name, reason, _ := strings.Cut(strings.TrimSpace(line), " # ")
		if name == "" || strings.HasPrefix(name, "#") {
			continue
		}
		listed[name] = true
		if reason == "" {
			faults = append(faults, fmt.Sprintf("%s: %s needs a reason: NAME # REASON", addedNames, name))
		}
		if !names[name] || released[name] {
			faults = append(faults, fmt.Sprintf("%s: %s is gone or released: remove the line", addedNames, name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if !released[name] && !listed[name] {
			faults = append(faults, fmt.Sprintf("%s is new, and would be promised for ever: put it under an internal folder, or list it in %s", name, addedNames))
		}
	}
	return faults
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

func goFiles(t *testing.T, tree fs.FS) (files []string) {
	t.Helper()
	err := fs.WalkDir(tree, ".", func(name string, _ fs.DirEntry, err error) error {
		files = append(files, name)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// exportedNames gives the packages that are only kept, and their exported names for all systems.
func exportedNames(t *testing.T, tree fs.FS, files []string) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	for _, name := range files {
		dir := path.Dir(name)
		if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || isPrivate(dir) || audienceOf(dir) != saysKept {
			continue
		}
		source, err := fs.ReadFile(tree, name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if file.Name.Name == "main" {
			continue
		}
		names["package "+dir] = true
		for _, declared := range declaredNames(file) {
			if isExported(declared) {
				names[dir+"."+declared] = true
			}
		}
	}
	return names
}

// isExported reports whether all parts of a name such as Type.Method are exported.
func isExported(name string) bool {
	return !slices.ContainsFunc(strings.Split(name, "."), func(part string) bool { return !token.IsExported(part) })
}

// declaredNames lists a file's declarations, with methods and fields as Type.Name.
func declaredNames(file *ast.File) (names []string) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv == nil {
				names = append(names, n.Name.Name)
			} else {
				names = append(names, typeName(n.Recv.List[0].Type)+"."+n.Name.Name)
			}
		case *ast.ValueSpec:
			for _, name := range n.Names {
				names = append(names, name.Name)
			}
		case *ast.TypeSpec:
			names = append(names, n.Name.Name)
			for _, member := range membersOf(n.Type) {
				names = append(names, n.Name.Name+"."+member)
			}
		default:
			return true
		}
		return false
	})
	return names
}

func membersOf(typ ast.Expr) (names []string) {
	var members []*ast.Field
	switch typ := typ.(type) {
	case *ast.StructType:
		members = typ.Fields.List
	case *ast.InterfaceType:
		members = typ.Methods.List
	}
	for _, member := range members {
		if len(member.Names) == 0 {
			names = append(names, typeName(member.Type))
		}
		for _, name := range member.Names {
			names = append(names, name.Name)
		}
	}
	return names
}

// typeName is the name of a receiver's or an embedded field's type.
func typeName(typ ast.Expr) string {
	switch typ := typ.(type) {
	case *ast.Ident:
		return typ.Name
	case *ast.SelectorExpr:
		return typ.Sel.Name
	case *ast.StarExpr:
		return typeName(typ.X)
	case *ast.IndexExpr:
		return typeName(typ.X)
	case *ast.IndexListExpr:
		return typeName(typ.X)
	}
	return ""
}
