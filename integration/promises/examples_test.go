//go:build integration && linux

package promises_test

import (
	"fmt"
	"image/png"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/integration/program"
)

const aroundExcerpt = `package main

import (
	"context"
	"fmt"
	"log"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
)

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
`

func TestGoExampleOfTheReadmeRunsAsItStands(t *testing.T) {
	t.Parallel()
	m, readme := newMachine(t), page(t, "README.md")
	m.write(t, "words.py", program.Block(t, readme, "python", "# words.py"))
	m.write(t, "main.go", aroundExcerpt+program.Block(t, readme, "go", "sp, err := embed.Start")+"return nil\n}\n")
	m.activate()
	want(t, "the program's output", m.run(t, m.compile(t, m.path("main.go"))), "3 <nil>\n")
}

func TestGettingStartedWorksAsWritten(t *testing.T) {
	t.Parallel()
	m, text := newMachine(t), page(t, "docs/getting-started.md")
	m.write(t, "shop.py", program.Block(t, text, "python", "# shop.py"))
	if n := strings.Count(program.Transcript(text), "$ "); n < 8 {
		t.Fatalf("the page has only %d commands", n)
	}
	m.activate()
	m.putOnPath(t, "snakepit", binary)
	m.replay(t, program.Transcript(text))
}

func TestExampleOfMakeRunTrainsAClassifier(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.write(t, "examples/digits/digits.py", page(t, "examples/digits/digits.py"))
	printed := m.run(t, m.compile(t, "./examples/digits"), "-python", m.python)

	want(t, "the lines of progress", strings.Count(printed, "\nepoch "), 20)
	right := regexp.MustCompile(`Right on ([0-9.]+) % of 450 digits`).FindStringSubmatch(printed)
	if right == nil || !strings.Contains(printed, "out/confusion.png") || !strings.Contains(printed, "No Python process is left.") {
		t.Fatalf("the accuracy, the picture's path or the last line is missing in:\n%s", printed)
	}
	if percent, err := strconv.ParseFloat(right[1], 64); err != nil || percent <= 95 {
		t.Errorf("right on %s %%, want more than 95", right[1])
	}
	if n := colours(t, m.path("out/confusion.png")); n < 8 {
		t.Errorf("the picture has %d colours: it's blank, or nearly", n)
	}
}

func TestWorkerIsAPluginThatAStockGoPluginHostLaunchesAndReattachesTo(t *testing.T) {
	t.Parallel()
	m, text := newMachine(t), page(t, "proto/WORKER.md")
	m.write(t, "counter.py", program.Block(t, text, "python", "# counter.py"))
	m.write(t, "main.go", program.Block(t, text, "go", "// Command stockhost"))
	must(t, os.Rename(m.compile(t, m.path("main.go")), m.path("stockhost")))
	m.env = append(m.env, "PATH="+filepath.Dir(m.python)+":"+os.Getenv("PATH"))
	m.replay(t, program.Block(t, text, "console", "$ ./stockhost"))
}

// The other tests set these knobs, so that they needn't wait so long, or can wait longer on a busy machine.
func TestDefaultsAreThoseThatTheReadmeStates(t *testing.T) {
	t.Parallel()
	defaults := map[string]string{}
	for _, knob := range decode[[]map[string]any](t, newMachine(t).snakepit(t, "config", "defaults", "-o", "json")) {
		defaults[fmt.Sprint(knob["name"])] = fmt.Sprint(knob["default"])
	}
	want(t, "how long workers wait for their host", defaults["orphan_grace"], "10s")
	want(t, "when a call is answered", defaults["session_durability"], "sync")
}

func TestProgramListsItsPartsUnderTheMPL(t *testing.T) {
	t.Parallel()
	if printed := newMachine(t).snakepit(t, "version", "--licenses"); !regexp.MustCompile(`hashicorp/raft\b.*MPL-2\.0`).MatchString(printed) {
		t.Errorf("Raft's licence is missing in:\n%s", printed)
	}
}

// compile builds a program with this module's packages, and returns its path.
func (m *machine) compile(t *testing.T, sources ...string) string {
	t.Helper()
	// Debugging information takes half of the linker's time.
	m.run(t, "go", append([]string{"build", "-C", program.Root(t), "-buildvcs=false", "-ldflags=-s -w", "-o", m.path("program")}, sources...)...)
	return m.path("program")
}

// activate makes the tests' Python environment the active one.
func (m *machine) activate() {
	m.env = append(m.env, "VIRTUAL_ENV="+filepath.Dir(filepath.Dir(m.python)))
}

// putOnPath lets the machine's commands find a program by a name.
func (m *machine) putOnPath(t *testing.T, name, path string) {
	t.Helper()
	must(t, os.MkdirAll(m.path("bin"), 0o700))
	must(t, os.Symlink(path, m.path("bin/"+name)))
	m.env = append(m.env, "PATH="+m.path("bin")+":"+os.Getenv("PATH"))
}

// replay types the commands of a transcript into one shell, and compares what they print.
func (m *machine) replay(t *testing.T, transcript string) {
	t.Helper()
	if diff := cmp.Diff(transcript, m.run(t, "bash", "-c", "exec 2>&1\n"+program.Script(transcript))); diff != "" {
		t.Errorf("(-page +printed)\n%s", diff)
	}
}

func page(t *testing.T, name string) string {
	t.Helper()
	return program.Page(t, name)
}

// colours counts the colours of a PNG.
func colours(t *testing.T, path string) int {
	t.Helper()
	picture, err := png.Decode(strings.NewReader(read(t, path)))
	must(t, err)
	seen := map[[3]uint32]bool{}
	for y := range picture.Bounds().Dy() {
		for x := range picture.Bounds().Dx() {
			r, g, b, _ := picture.At(x, y).RGBA()
			seen[[3]uint32{r, g, b}] = true
		}
	}
	return len(seen)
}
