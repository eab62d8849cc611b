package deploy

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/files"
)

const runningFile = "running.json"

// Release is a version as one node has it. The zero value deploys nothing.
type Release struct {
	Number uint64   `json:"number"`
	Bundle string   `json:"bundle"`
	Pools  []string `json:"pools"`
	Dir    string   `json:"-"` // the folder with the bundle's files; empty: the node can't run them

	ProtectsSessions bool `json:"-"` // Pools fails if the code can't load a checkpoint, or no node has room for one
}

// Has reports whether a pool is deployed.
func (r Release) Has(pool string) bool { return slices.Contains(r.Pools, pool) }

// IsWithheld reports whether the node lacks the release's pools. It doesn't run the pools of the same
// names in its own configuration either, because they would answer with other code.
func (r Release) IsWithheld() bool { return r.Bundle != "" && r.Dir == "" }

// Withheld returns the release for a node that can't run it.
func (r Release) Withheld() Release {
	r.Dir = ""
	return r
}

// is compares the content too, because numbers are used again after a backup was restored.
func (r Release) is(v *bundle.Version) bool {
	return r.Number == v.GetNumber() && r.Bundle == v.GetBundle() && slices.Equal(r.Pools, v.GetPools()) && !r.IsWithheld()
}

// Running returns the release that the node has switched to last. The node starts with it, since the
// registry tells nothing before a majority is reached, or while the old process of an upgrade runs.
// Running puts back the code that the release's folder lacks.
func (s *Store) Running() (Release, error) {
	path := filepath.Join(s.dir, runningFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Release{}, nil
	}
	var r Release
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		return Release{}, fmt.Errorf("read %s: %w", path, err)
	}
	_ = s.restoreMissing(r) // The folder may be whole without its archive. The next deploy tries again, and reports the error.
	r.Dir = s.code(r.Bundle)
	return r, nil
}

// setRunning is durable when it returns.
func (s *Store) setRunning(r Release) error {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return writeDurably(filepath.Join(s.dir, runningFile), text)
}

func writeDurably(path string, content []byte) error {
	if err := files.Replace(path, content, files.Options{Mode: 0o666, Sync: files.SyncContent}); err != nil {
		return err
	}
	return files.SyncDirIfAble(filepath.Dir(path))
}

func (s *Store) release(v *bundle.Version) Release {
	return Release{Number: v.GetNumber(), Bundle: v.GetBundle(), Pools: v.GetPools(), Dir: s.code(v.GetBundle()), ProtectsSessions: v.GetProtectSessions()}
}

func renameDurably(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return files.SyncDirIfAble(filepath.Dir(to))
}
