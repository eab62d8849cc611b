package environment

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/python"
)

// Spec says what an environment has. All paths are absolute.
type Spec struct {
	Python       string   `json:"-"`     // the interpreter that it's made of
	Dir          string   `json:"-"`     // the folder of relative paths in requirements
	Named        bool     `json:"named"` // the user has named Python
	Cache        string   `json:"cache"` // the folder of all environments
	Lock         string   `json:"lock"`  // the file with its versions, which may not exist
	Requirements string   `json:"requirements"`
	Packages     []string `json:"packages"`
	Implied      []string `json:"implied"` // what the adapter itself needs; it asks for no environment, but each one has it
	Project      string   `json:"project"`
	Script       string   `json:"script"`  // a file with the metadata of PEP 723
	Setup        bool     `json:"setup"`   // an environment is built even for the SDK alone, and Lock is written
	Upgrade      bool     `json:"upgrade"` // it's built anew, whatever Lock says
	// Bundle is the deployed folder that has the pool's files; empty: the pool isn't deployed. Bundles that differ only
	// in code share an environment, which finds a worker's code by the variable SNAKEPIT_BUNDLE_DIR.
	Bundle string `json:"bundle,omitempty"`
}

// NamesPackages reports whether the environment has a source of packages.
func (s Spec) NamesPackages() bool {
	return s.Requirements != "" || s.Project != "" || s.Script != "" || len(s.Packages) > 0
}

// WithProject returns the environment of the project in a folder, which also gets its lock.
func (s Spec) WithProject(folder string) Spec {
	s.Project, s.Dir, s.Lock = folder, folder, filepath.Join(folder, filepath.Base(s.Lock))
	return s
}

// Environment is the answer for a Spec.
type Environment struct {
	Dir      string   `json:"dir" doc:"its folder"`
	Lock     string   `json:"lock" doc:"the file that has its versions; empty: none"`
	Packages []string `json:"packages" doc:"what it has, as name==version"`
	Built    bool     `json:"built" doc:"false: it was there already"`
	Missing  bool     `json:"missing,omitempty" doc:"it has yet to be built"`
	Warning  string   `json:"warning,omitempty" doc:"what the pool lacks of its requirements, and why"`
}

// HasMetadata reports whether a file has a block of PEP 723.
func HasMetadata(file string) bool {
	text, _ := os.ReadFile(file) // the worker reports it
	return bytes.Contains(text, []byte("# /// script"))
}

// Find looks for the environment, and builds nothing. The result's Dir is empty if the environment is
// missing, or if Python serves as it is. Unless Setup is set, `snakepit setup --prune` leaves a found
// environment alone for as long as this process runs.
func (s Spec) Find(ctx context.Context) (Environment, error) {
	if !s.Setup && !s.NamesPackages() {
		return Environment{}, nil
	}
	return s.run(ctx, "", io.Discard)
}

// Ensure is like Find, but builds a missing environment, and writes lines of progress meanwhile. If no
// environment can be built for a script without a lock, and Python has the SDK, the result's Dir is
// empty and its Warning names what Python lacks.
func (s Spec) Ensure(ctx context.Context, progress io.Writer) (Environment, error) {
	if env, err := s.Find(ctx); !env.Missing {
		return env, err
	}
	source, err := os.MkdirTemp("", "snakepit-sdk-")
	if err == nil {
		defer func() { _ = os.RemoveAll(source) }() // a temporary folder
		err = python.Write(source)
	}
	if err != nil {
		return Environment{}, errdefs.Wrap(errdefs.InvalidConfig, err, "unpack the SDK")
	}
	return s.run(ctx, source, progress)
}

func (s Spec) run(ctx context.Context, source string, progress io.Writer) (Environment, error) {
	request := struct {
		Spec
		SDK     string `json:"sdk"`
		Source  string `json:"source"`
		ForPack bool   `json:"for_pack"`
	}{s, python.Digest(), source, envbuilder.IsForPack(ctx)}
	var env Environment
	builder := envbuilder.Builder{Python: s.Python, Dir: s.Dir, Progress: progress}
	// Pruning can remove an environment between the answer and Hold. The second answer is then that the
	// environment is missing, or a new environment, which is too young to be pruned.
	for range 2 {
		env = Environment{}
		if err := builder.Ask(ctx, request, &env); err != nil {
			return Environment{}, err
		}
		if env.Dir == "" || s.Setup || envbuilder.Hold(env.Dir) || env.Built {
			break
		}
	}
	return env, nil
}
