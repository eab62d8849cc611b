package arch_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const (
	noMCP    = "snakepit_nomcp"
	noOTLP   = "snakepit_nootlp"
	bothTags = noMCP + "," + noOTLP
)

// modulesOf lists the modules that a package brings into a program for Linux, without ours.
func modulesOf(t *testing.T, name, tags string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "list", "-deps", "-tags", tags,
		"-f", "{{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}", module+"/"+name)
	cmd.Env = append(cmd.Environ(), "GOOS=linux")
	var complaints strings.Builder
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &complaints)
	}
	modules := strings.Fields(string(out))
	slices.Sort(modules)
	return slices.Compact(modules)
}

// Users download, build and audit each module that our packages bring. Raise a budget only together
// with a line in a DESIGN.md that says why the new module is needed.
func TestPackagesForUsersKeepTheirBudgetsOfModules(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, tags string
		budget     int
	}{
		{"host/client", "", 12},
		{"host/embed", "", 67},
		{"host/embed", bothTags, 42},
	} {
		if got := modulesOf(t, c.name, c.tags); len(got) > c.budget {
			t.Errorf("%s with the tags %q brings %d modules, and may bring %d:\n%s", c.name, c.tags, len(got), c.budget, strings.Join(got, "\n"))
		}
	}
}

func TestOnlyAProgramThatAsksForS3GetsItsLibrary(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{"host/embed": false, "host/client": false, "host/snakepittest": false, "host/s3": true, "cmd/snakepit": true} {
		has := slices.ContainsFunc(modulesOf(t, name, ""), func(path string) bool { return within(path, "github.com/aws") })
		if has != want {
			t.Errorf("%s has the AWS SDK: %v, want %v", name, has, want)
		}
	}
}

func TestOnlyAProgramThatAsksForStoredJobsGetsADatabase(t *testing.T) {
	t.Parallel()
	const sqlite, pgx = "modernc.org", "github.com/jackc"
	for name, want := range map[string][]string{
		"host/embed": nil, "host/client": nil, "host/sqlite": {sqlite}, "host/postgres": {pgx}, "cmd/snakepit": {sqlite, pgx},
	} {
		modules := modulesOf(t, name, "")
		has := slices.DeleteFunc([]string{sqlite, pgx}, func(root string) bool {
			return !slices.ContainsFunc(modules, func(path string) bool { return within(path, root) })
		})
		if !slices.Equal(has, want) {
			t.Errorf("%s has %v, want %v", name, has, want)
		}
	}
}

func TestEachBuildTagLeavesOutItsModulesAndNoOthers(t *testing.T) {
	t.Parallel()
	modulesByTag := map[string][]string{
		noMCP: {"github.com/modelcontextprotocol"},
		noOTLP: {
			"go.opentelemetry.io/otel/exporters", "go.opentelemetry.io/otel/sdk", "go.opentelemetry.io/contrib", "go.opentelemetry.io/proto",
		},
	}
	for _, name := range []string{"host/embed", "cmd/snakepit"} {
		for _, tags := range []string{"", noMCP, noOTLP, bothTags} {
			modules := modulesOf(t, name, tags)
			for tag, roots := range modulesByTag {
				want := !strings.Contains(tags, tag)
				for _, root := range roots {
					has := slices.ContainsFunc(modules, func(path string) bool { return within(path, root) })
					if has != want {
						t.Errorf("%s with the tags %q: has %s is %v, want %v", name, tags, root, has, want)
					}
				}
			}
		}
	}
}
