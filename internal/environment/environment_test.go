//go:build unix

package environment_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/environment"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/python"
)

const missing = `{"missing": true}`

// scripted has testdata/python as its interpreter, which gives these answers. The builder itself
// has its tests in python/tests.
func scripted(t *testing.T, files map[string]string) environment.Spec {
	t.Helper()
	script, err := filepath.Abs(filepath.Join("testdata", "python"))
	if err != nil {
		t.Fatal(err)
	}
	spec := environment.Spec{Python: script, Dir: t.TempDir(), Packages: []string{"numpy"}}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(spec.Dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return spec
}

func exists(path ...string) bool {
	_, err := os.Stat(filepath.Join(path...))
	return !errors.Is(err, fs.ErrNotExist)
}

func noted(t *testing.T, spec environment.Spec, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(spec.Dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func requestOf(t *testing.T, spec environment.Spec, step string) (request map[string]any) {
	t.Helper()
	if err := json.Unmarshal([]byte(noted(t, spec, step+".request")), &request); err != nil {
		t.Fatal(err)
	}
	return request
}

// onWrite calls itself with each write of progress.
type onWrite func(text string)

func (f onWrite) Write(data []byte) (int, error) {
	f(string(data))
	return len(data), nil
}

func TestInterpreterIsAskedOnlyForAPoolThatNamesPackagesOrIsSetUp(t *testing.T) {
	t.Parallel()
	for what, change := range map[string]func(*environment.Spec){
		"nothing":      func(*environment.Spec) {},
		"packages":     func(s *environment.Spec) { s.Packages = []string{"numpy"} },
		"requirements": func(s *environment.Spec) { s.Requirements = "requirements.txt" },
		"a project":    func(s *environment.Spec) { s.Project = "." },
		"a script":     func(s *environment.Spec) { s.Script = "a.py" },
		"setup":        func(s *environment.Spec) { s.Setup = true },
	} {
		spec := scripted(t, map[string]string{"find.answer": `{"dir": "env"}`})
		spec.Packages = nil
		change(&spec)
		env, err := spec.Ensure(t.Context(), io.Discard)
		if asked := env.Dir == "env"; err != nil || asked == (what == "nothing") || exists(spec.Dir, "build.request") {
			t.Errorf("with %s: %+v, %v", what, env, err)
		}
	}
}

func TestFindPassesTheSpecWithTheDigestOfTheSDKAndBuildsNothing(t *testing.T) {
	t.Parallel()
	spec := scripted(t, map[string]string{"find.answer": missing})
	spec.Named, spec.Cache, spec.Lock, spec.Requirements, spec.Project, spec.Script, spec.Upgrade = true, "c", "l", "r", "p", "s", true
	if env, err := spec.Find(t.Context()); err != nil || !env.Missing || exists(spec.Dir, "build.request") {
		t.Errorf("got %+v, %v", env, err)
	}
	got := requestOf(t, spec, "find")
	for key, want := range map[string]any{
		"named": true, "cache": "c", "lock": "l", "requirements": "r", "project": "p", "script": "s", "packages": []any{"numpy"},
		"setup": false, "upgrade": true, "sdk": python.Digest(), "source": "",
	} {
		if !cmp.Equal(got[key], want) {
			t.Errorf("%s is %v, want %v", key, got[key], want)
		}
	}
}

func TestBuildsAtOnceEachHaveACopyOfTheSDKThatIsRemovedAfterwards(t *testing.T) {
	t.Parallel()
	want := environment.Environment{Dir: "env", Lock: "the.lock", Packages: []string{"numpy==2"}, Built: true}
	files := map[string]string{"find.answer": missing, "build.answer": `{"dir": "env", "lock": "the.lock", "packages": ["numpy==2"], "built": true}`}
	specs := []environment.Spec{scripted(t, files), scripted(t, files)}
	var builds sync.WaitGroup
	for _, spec := range specs {
		builds.Go(func() {
			var progress strings.Builder
			got, err := spec.Ensure(t.Context(), &progress)
			if err != nil || !cmp.Equal(got, want) || progress.String() != "progress of build\n" {
				t.Errorf("got %+v, %v, with the progress %q", got, err, &progress)
			}
		})
	}
	builds.Wait()
	first, _ := requestOf(t, specs[0], "build")["source"].(string)
	second, _ := requestOf(t, specs[1], "build")["source"].(string)
	if first == second || exists(first) || exists(second) {
		t.Errorf("the copies were %q and %q", first, second)
	}
}

func TestCancelledBuildIsInterruptedByTheEndOfItsInput(t *testing.T) {
	t.Parallel()
	spec := scripted(t, map[string]string{"find.answer": missing, "build.waits": "", "build.answer": `{"error": "it was interrupted"}`})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var request struct{ Source string }
	_, err := spec.Ensure(ctx, onWrite(func(string) {
		text, _ := os.ReadFile(filepath.Join(spec.Dir, "build.request"))
		if json.Unmarshal(text, &request) != nil || !exists(request.Source, "build_wheel.py") {
			t.Errorf("the SDK isn't in the source of %s", text)
		}
		cancel()
	}))
	if errdefs.ReasonOf(err) != errdefs.Cancelled || !exists(spec.Dir, "build.interrupted") || exists(request.Source) {
		t.Errorf("got %v; it had time to clean up: %t", err, exists(spec.Dir, "build.interrupted"))
	}
}

func TestFailuresAreErrorsOfTheConfiguration(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		files         map[string]string
		message, hint string
	}{
		{map[string]string{"find.answer": `{"error": "a wrong lock", "hint": "run setup"}`}, "a wrong lock", "run setup"},
		{map[string]string{"find.answer": missing, "build.answer": `{"error": "no such package"}`}, "no such package", ""},
		{map[string]string{"find.answer": "no JSON"}, "Python 3.11 or newer", ""},
		{nil, "Python 3.11 or newer", ""},
	} {
		_, err := scripted(t, c.files).Ensure(t.Context(), io.Discard)
		if errdefs.ReasonOf(err) != errdefs.InvalidConfig || !strings.Contains(errdefs.Of(err).Message, c.message) || errdefs.Of(err).Hint != c.hint {
			t.Errorf("of %q: %v", c.files, err)
		}
	}
}

func TestBuilderGetsTheInstallersSettingsButNeitherPythonPathNorTheHostsSecrets(t *testing.T) {
	t.Setenv("PYTHONPATH", "elsewhere")
	t.Setenv("SNAKEPIT_TOKEN", "secret")
	t.Setenv("PIP_FIND_LINKS", "wheels")
	spec := scripted(t, map[string]string{"find.answer": missing})
	if _, err := spec.Find(t.Context()); err != nil {
		t.Fatal(err)
	}
	variables := strings.Split(noted(t, spec, "find.variables"), "\n")
	for variable, want := range map[string]bool{"PIP_FIND_LINKS=wheels": true, "PYTHONSAFEPATH=1": true, "PYTHONPATH=elsewhere": false, "SNAKEPIT_TOKEN=secret": false} {
		if slices.Contains(variables, variable) != want {
			t.Errorf("it has %s: %t", variable, !want)
		}
	}
}

func TestPasswordOfAPackageIsNeitherInTheBuildersCommandLineNorInItsVariables(t *testing.T) {
	t.Parallel()
	spec := scripted(t, map[string]string{"find.answer": missing})
	spec.Packages = []string{"a @ https://me:hunter2@index.test/a.whl"}
	if _, err := spec.Find(t.Context()); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"find.request": true, "find.arguments": false, "find.variables": false} {
		if strings.Contains(noted(t, spec, name), "hunter2") != want {
			t.Errorf("%s has the password: %t", name, !want)
		}
	}
}

func TestFoundEnvironmentIsHeldAgainstPruning(t *testing.T) {
	t.Parallel()
	dir := scripted(t, map[string]string{"pins.txt": ""}).Dir
	spec := scripted(t, map[string]string{"find.answer": fmt.Sprintf(`{"dir": %q}`, dir)})
	if _, err := spec.Ensure(t.Context(), io.Discard); err != nil {
		t.Fatal(err)
	}
	runtime.GC() // it closes a file that nothing refers to
	pins, err := os.Open(filepath.Join(dir, "pins.txt"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = pins.Close() }()
	if err := files.TryLock(pins); !files.IsLockHeld(err) {
		t.Errorf("locking it gives %v", err)
	}
}

func TestEnvironmentThatIsPrunedBeforeItIsHeldIsBuiltAgain(t *testing.T) {
	t.Parallel()
	spec := scripted(t, map[string]string{"find.answer": `{"dir": "pruned"}`, "find.next": missing, "build.answer": `{"dir": "new", "built": true}`})
	if env, err := spec.Ensure(t.Context(), io.Discard); err != nil || env.Dir != "new" {
		t.Errorf("got %+v, %v", env, err)
	}
}

func TestOnlyAFileWithABlockHasMetadata(t *testing.T) {
	t.Parallel()
	dir := scripted(t, map[string]string{"block.py": "# a.py\r\n# /// script\r\n# ///\r\n", "plain.py": "# a script\n"}).Dir
	for name, want := range map[string]bool{"block.py": true, "plain.py": false, "absent.py": false} {
		if environment.HasMetadata(filepath.Join(dir, name)) != want {
			t.Errorf("%s has metadata: %t", name, !want)
		}
	}
}
