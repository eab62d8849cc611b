//go:build unix

package assembly_test

import (
	"archive/zip"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const scriptAdapter = `# /// script
# dependencies = ["msgspec", "absent-package>=2"]
# ///
from snakepit import tool

@tool
def add(a: int, b: int) -> int:
    return a + b
`

// offlineScript is a script whose installer has the wheels in a folder, and no index. The
// interpreter isn't named, since no environment is built for a named one.
func offlineScript(t *testing.T, wheels string) assembly.Config {
	t.Helper()
	for name, value := range map[string]string{
		"VIRTUAL_ENV":  filepath.Dir(filepath.Dir(interpreter(t))),
		"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": wheels, "UV_OFFLINE": "1", "UV_NO_CACHE": "1", "UV_FIND_LINKS": wheels,
	} {
		t.Setenv(name, value)
	}
	return assembly.Config{Adapter: write(t, scriptAdapter), Workers: 1, Set: []string{"environment_dir=" + t.TempDir()}}
}

func TestScriptWithoutAnIndexRunsInTheInterpreterWithAWarning(t *testing.T) {
	slow.Test(t)
	var logged strings.Builder
	cfg := offlineScript(t, t.TempDir())
	cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &logged, Level: hclog.Warn})
	sp := start(t, cfg)
	if got := resultOf[int](t, sp, "add", map[string]any{"a": 1, "b": 2}); got != 3 {
		t.Errorf("got %d", got)
	}
	if err := sp.Close(); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(logged.String(), "which lacks absent-package>=2. ") {
		t.Errorf("the log doesn't name what is missing:\n%s", &logged)
	}
}

func TestProgramWithoutALoggerIsWarnedOfAScriptsOtherVersion(t *testing.T) {
	var logged strings.Builder
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
	cfg := offlineScript(t, t.TempDir())
	source := "# /// script\n# dependencies = ['msgspec<0.1']\n# ///\nimport snakepit\n@snakepit.tool\ndef f(): ...\n"
	if err := os.WriteFile(cfg.Adapter, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := start(t, cfg).Close(); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(logged.String(), "which lacks msgspec<0.1 (it has ") {
		t.Errorf("the default logger doesn't name what is missing:\n%s", &logged)
	}
}

func TestScriptWhoseIndexLacksAPackageDoesNotStart(t *testing.T) {
	slow.Test(t)
	wheels := t.TempDir()
	writeEmptyWheel(t, wheels, "msgspec")
	sp, err := assembly.Start(t.Context(), offlineScript(t, wheels))
	if err == nil {
		t.Fatalf("it has started; Close: %v", sp.Close())
	}
	if errdefs.ReasonOf(err) != errdefs.InvalidConfig || !strings.Contains(err.Error(), "the installation has failed") {
		t.Error(err)
	}
}

func writeEmptyWheel(t *testing.T, folder, name string) {
	t.Helper()
	file, err := os.Create(filepath.Join(folder, name+"-1-py3-none-any.whl"))
	if err != nil {
		t.Fatal(err)
	}
	wheel := zip.NewWriter(file)
	for member, text := range map[string]string{
		"METADATA": "Metadata-Version: 2.1\nName: " + name + "\nVersion: 1\n",
		"WHEEL":    "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
		"RECORD":   "",
	} {
		w, err := wheel.Create(name + "-1.dist-info/" + member)
		if err == nil {
			_, err = io.WriteString(w, text)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(wheel.Close(), file.Close()); err != nil {
		t.Fatal(err)
	}
}
