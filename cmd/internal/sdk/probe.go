package sdk

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/snakepit-go/snakepit/internal/venv"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/python"
)

//go:embed probe.py
var probe string

// state is what a Python has of the SDK.
type state struct {
	Version  string `json:"version"` // of Python
	Old      bool   `json:"old"`     // it's too old for the SDK
	SDK      string `json:"sdk"`     // version of the SDK; empty: none is installed
	Other    string `json:"other"`   // version of the other project with the package snakepit
	Pip      bool   `json:"pip"`
	UV       bool   `json:"uv"`       // uv made the environment
	Program  bool   `json:"program"`  // the SDK's wheel has brought the program snakepit too
	Editable bool   `json:"editable"` // the SDK is used from its source
	Folder   string `json:"folder"`   // of the SDK's package; empty: it can't be imported
	Fault    string `json:"fault"`    // why it can't

	FreeThreaded bool     `json:"free_threaded"`
	Pydantic     string   `json:"pydantic"` // its version; empty: none is installed
	Pins         []string `json:"pins"`     // its protobuf and its grpcio, as NAME==VERSION
}

// look asks a Python what it has.
func (t tools) look(ctx context.Context, path string) (state, error) {
	var s state
	lines, err := t.run(ctx, path, "-c", probe)
	for _, line := range lines { // a broken environment may print lines of its own
		if err == nil && strings.HasPrefix(line, `{"version"`) {
			err = json.Unmarshal([]byte(line), &s)
		}
	}
	if err != nil || s.Version == "" {
		if ctx.Err() != nil {
			return s, failure(ctx, err, "inspect "+path, path, nil)
		}
		e := errdefs.New(errdefs.InvalidConfig, "%s isn't a working Python interpreter", path)
		if len(lines) > 0 {
			e.Exit = &errdefs.Exit{Code: 1, Stderr: lines}
		}
		return s, e
	}
	if s.Old {
		e := errdefs.New(errdefs.InvalidConfig, "Python %s at %s is too old: 3.11 or newer is needed", s.Version, path)
		e.Hint = "name a newer one, or a folder for a new environment: `snakepit install-sdk .venv`"
		return s, e
	}
	return s, nil
}

// complete reports whether the SDK is there and works, and is the one that this program
// carries. The version alone doesn't tell: another project can have replaced its files.
func (s state) complete() bool {
	if s.SDK == "" || s.Folder == "" {
		return false
	}
	if s.Editable {
		return true
	}
	if s.SDK != python.Version() {
		return false
	}
	files := python.Package()
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		want, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		got, err := os.ReadFile(filepath.Join(s.Folder, filepath.FromSlash(name)))
		if err == nil && !bytes.Equal(got, want) {
			err = fs.ErrInvalid
		}
		return err
	})
	return err == nil
}

// taken is the error of an environment that has the other project.
func (s state) taken(path string) error {
	if s.Other == "" {
		return nil
	}
	e := errdefs.New(errdefs.InvalidConfig, "%s has another project named snakepit (%s), whose files would mix with the SDK's", path, s.Other)
	e.Hint = "run `" + venv.Uninstall(path, "snakepit") + "`, and then this again"
	return e
}
