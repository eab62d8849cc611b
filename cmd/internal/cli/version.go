package cli

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/python"
)

// licence is the project's own, a copy of the file at the root.
//
//go:embed LICENSE
var licence string

// notice names the parts of the program whose licences ask for it.
//
//go:embed NOTICE
var notice string

// licences has a line for each module that may be linked in: its path and the
// SPDX name of its licence.
//
//go:embed licences.txt
var licences string

// commit is the beginning of the hash of the commit that the program was built from; empty where the build doesn't know.
func commit() string {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, setting := range build.Settings {
		if setting.Key == "vcs.revision" {
			return fmt.Sprintf("%.12s", setting.Value)
		}
	}
	return ""
}

// version is what a host tells of itself: the number that the program shares with its SDK, and the commit. So a
// cluster's status shows nodes that run different builds.
func version() string { return strings.TrimSuffix(python.Version()+"+"+commit(), "+") }

func (p *program) versionCommand() *cobra.Command {
	var showLicences bool
	cmd := p.command(&cobra.Command{
		Use:   "version [--licenses]",
		Short: "Print the program's version",
		Long: `Print the program's version, or with --licenses the licences of the program and of everything in it.
The flags --version, -v and -V of snakepit itself print the version too.`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(context.Context, []string) error {
		if showLicences {
			return p.printLicences()
		}
		return p.printVersion()
	})
	cmd.Flags().BoolVar(&showLicences, "licenses", false, "print the licences")
	return cmd
}

// build is what `version` shows.
type build struct {
	Arch    string `json:"arch" doc:"processor architecture, as Go calls it"`
	Commit  string `json:"commit,omitempty" doc:"commit that it was built from; absent if the build doesn't know"`
	Go      string `json:"go" doc:"version of Go"`
	OS      string `json:"os" doc:"operating system, as Go calls it"`
	Version string `json:"version" doc:"version of the program, which its Python SDK has too"`
}

// licenceList is what `version --licenses` shows.
type licenceList struct {
	License string   `json:"license" doc:"text of the program's licence"`
	Modules []module `json:"modules" doc:"what the program is built from"`
	Notice  string   `json:"notice" doc:"notices that these parts ask for"`
}

func (p *program) printVersion() error {
	if p.json() {
		return output.JSON(p.stdout, build{runtime.GOARCH, commit(), runtime.Version(), runtime.GOOS, python.Version()})
	}
	about := runtime.Version() + ", " + runtime.GOOS + "/" + runtime.GOARCH
	if commit() != "" {
		about += ", commit " + commit()
	}
	_, err := fmt.Fprintf(p.stdout, "snakepit %s (%s)\n", python.Version(), about)
	return err
}

// module is a Go module that is linked in.
type module struct {
	Path    string `json:"path" doc:"the module's path"`
	Version string `json:"version" doc:"its version"`
	License string `json:"license" doc:"SPDX name of its licence"`
}

func (p *program) printLicences() error {
	modules := linkedModules()
	if p.json() {
		return output.JSON(p.stdout, licenceList{licence, modules, notice})
	}
	if _, err := io.WriteString(p.stdout, licence+"\n"+notice+"\n"); err != nil {
		return err
	}
	rows := [][]string{{"MODULE", "VERSION", "LICENSE"}}
	for _, m := range modules {
		rows = append(rows, []string{m.Path, m.Version, m.License})
	}
	return output.Table(p.stdout, rows)
}

// linkedModules lists what the program is built from, by path.
func linkedModules() []module {
	known := knownLicences()
	modules := []module{{"Go standard library", runtime.Version(), "BSD-3-Clause"}}
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return modules
	}
	for _, dep := range build.Deps {
		if dep.Replace != nil {
			dep = dep.Replace
		}
		modules = append(modules, module{dep.Path, dep.Version, known[dep.Path]})
	}
	slices.SortFunc(modules[1:], func(a, b module) int { return strings.Compare(a.Path, b.Path) })
	return modules
}

func knownLicences() map[string]string {
	known := map[string]string{}
	for line := range strings.Lines(licences) {
		if path, id, ok := strings.Cut(strings.TrimSpace(line), " "); ok {
			known[path] = id
		}
	}
	return known
}
