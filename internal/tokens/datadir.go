package tokens

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// DataDir is the path of a data directory. It's the [Admin] of a host that doesn't answer.
type DataDir string

// Folder is the folder of the token files.
func (d DataDir) Folder() string { return filepath.Join(string(d), access.Folder) }

func (d DataDir) file(name string) string { return filepath.Join(d.Folder(), name+".json") }

// NotShared is the warning for a token that is made in the data directory of a node.
const NotShared = "the node doesn't answer, so the token is this node's own: once the node serves, `snakepit token import` gives it to the cluster"

// Create implements [Admin]. The token is a file of this node.
func (d DataDir) Create(_ context.Context, n New) (out Outcome, err error) {
	s, err := d.load()
	if err != nil {
		return out, err
	}
	var t access.Token
	if t, out.Secret, err = access.Mint(n.Token); err != nil {
		return Outcome{}, err
	}
	_, isShared := s.Shared[t.Name]
	_, noFile := os.Stat(d.file(t.Name))
	if s.Names[t.Name] && !n.Inherits && !isShared && noFile != nil {
		return Outcome{}, nameUsed(t.Name)
	}
	if isShared {
		out, err = s.writeNamesake(t, out.Secret)
		if out.Shared { // The cluster may have revoked its token since this node stopped.
			out = Outcome{Warning: NotShared}
		}
		return out, err
	}
	if s.IsNode {
		out.Warning = NotShared
	}
	return out, s.write(t)
}

// Revoke implements [Admin]. It leaves the revocation for the node to pass on, and fails with
// host_unreachable if other nodes are known to accept the token until then.
func (d DataDir) Revoke(_ context.Context, name string) (out Outcome, err error) {
	s, loadErr := d.load()
	files, _ := access.List(d.Folder()) // a wrong file is removed all the same
	all := s.revocationsFor(name, files)
	if len(all) == 0 {
		return out, errors.Join(access.Revoke(d.Folder(), name), loadErr)
	}
	postErr := d.post(all)
	_ = access.Revoke(d.Folder(), name) // a shared token needn't have a file
	if postErr != nil || !s.IsNode {
		return out, postErr
	}
	if _, isShared := s.Shared[name]; isShared {
		e := errdefs.New(errdefs.HostUnreachable, "token %s is revoked on this node, which doesn't answer: the other nodes accept it until this node runs again", name)
		e.Hint = "revoke it on a running node too"
		return out, e
	}
	return Outcome{Warning: "the node doesn't answer, so other nodes accept their tokens of that name until this node runs again"}, nil
}

// Import implements [Admin], and always fails.
func (d DataDir) Import(context.Context, []string) error {
	e := errdefs.New(errdefs.HostUnreachable, "no host that can share tokens answers in %s", d)
	e.Hint = "start the node, let it join, or upgrade it, and import again"
	return e
}

func (d DataDir) errNoHost(action string) error {
	e := errdefs.New(errdefs.HostUnreachable, "no host that can %s answers in %s", action, d)
	e.Hint = "start the host, and run the command again"
	return e
}

// List implements [Admin], with the shared tokens that the node last knew.
func (d DataDir) List(context.Context) ([]Listed, error) {
	s, loadErr := d.load()
	files, err := access.List(d.Folder())
	return s.list(files), errors.Join(loadErr, err)
}

// IsNode reports whether the directory has served in a cluster.
func (d DataDir) IsNode() bool {
	s, _ := d.load() // List reports the error.
	return s.IsNode
}

func (d DataDir) statePath() string { return filepath.Join(string(d), "cluster-tokens.json") }

// load reads the state. After an error it returns a state without what the file held.
func (d DataDir) load() (*state, error) {
	var stored state
	text, err := os.ReadFile(d.statePath())
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if err != nil {
		stored = state{IsNode: d.isMember()}
	}
	s := stored.clone()
	s.dir = d
	if stored.Names == nil { // Version 1.2 has kept only the names that it has revoked.
		for name := range s.Ended {
			s.Names[name] = true
		}
	}
	s.revoke(d.posted())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return s, fmt.Errorf("read %s: %w", d.statePath(), err)
	}
	return s, nil
}

// isMember reads the identity of package cluster, for a node that has stored no state.
func (d DataDir) isMember() bool {
	var identity struct {
		Member bool `json:"member"`
	}
	text, err := os.ReadFile(filepath.Join(string(d), "registry", "node.json"))
	return err == nil && json.Unmarshal(text, &identity) == nil && identity.Member
}

// save replaces the state in one step. Only the host writes it.
func (d DataDir) save(s *state) error {
	content, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := files.Replace(d.statePath(), append(content, '\n'), files.Options{Sync: files.SyncContent}); err != nil {
		return err
	}
	syncFolder(string(d))
	return nil
}

// inbox has an empty file for each revocation that the host hasn't stored yet. A command can't write
// the state itself, because a host that doesn't answer may still be running.
func (d DataDir) inbox() string { return filepath.Join(string(d), "revoked-tokens") }

func (d DataDir) post(all revocations) error {
	if err := os.MkdirAll(d.inbox(), 0o755); err != nil { //nolint:gosec // the host must read what root has left; ids aren't secret
		return err
	}
	for token := range all {
		if err := os.WriteFile(filepath.Join(d.inbox(), filepath.Base(string(token))), nil, 0o600); err != nil {
			return err
		}
	}
	syncFolder(d.inbox())
	return d.giveToOwner(d.inbox()) // The host must be able to empty it.
}

func (d DataDir) posted() revocations {
	all := revocations{}
	entries, _ := os.ReadDir(d.inbox()) // a running host looks again each second
	for _, e := range entries {
		all[id(e.Name())] = time.Time{}
	}
	return all
}

// syncFolder makes a folder's names durable, where the system can.
func syncFolder(path string) {
	_ = files.SyncDir(path) // the change has taken effect either way
}
