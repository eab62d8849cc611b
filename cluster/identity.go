package cluster

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// identity is what a node must know of itself even when its log is lost. So it's a file
// beside the log.
type identity struct {
	ID string `json:"id"` // never changes, and no other node has it
	// Generation is the last generation of epochs that this node has begun, or was about to begin: see
	// "Epochs" in package fsm.
	Generation uint64 `json:"generation"`
	// Cluster is the id of the node's cluster. It's empty while the cluster has no id yet.
	Cluster string `json:"cluster,omitempty"`
	// Member says that other nodes may count on this node's log and vote.
	Member bool `json:"member,omitempty"`
	// Start is the last start that a cluster has registered.
	Start start `json:"start,omitzero"`
	// Ahead says that the identity was made before there was a log: see [NodeID].
	Ahead bool `json:"ahead,omitempty"`
}

// start is one run of a node's process.
type start struct {
	Nonce   string           `json:"nonce"`
	Machine driver.MachineID `json:"machine"`
	Process driver.Process   `json:"process"`
}

const identityFile = "node.json"

// NodeID returns the id of the node in a directory, without opening the registry. It makes the id if
// there is none yet. A certificate names the node, and is asked for before there is a port to join by.
// No other process may use the directory meanwhile.
//
// Errors: as those of [Open].
func NodeID(dir string) (string, error) {
	d := &disk{dir: dir}
	known, err := d.openIdentity()
	if err != nil {
		return "", openError(dir, err)
	}
	if !known {
		d.identity.Ahead = true
		if err := d.identity.write(dir); err != nil {
			return "", openError(dir, err)
		}
	}
	return d.identity.ID, nil
}

// Belongs returns the id of the cluster that the node in a directory belongs to. The id is empty if
// the node belongs to no cluster yet, and so needs a token to join.
func Belongs(dir string) (cluster string, err error) {
	id, _, err := readIdentity(dir)
	if err != nil {
		return "", openError(dir, err)
	}
	return id.Cluster, nil
}

// Alone reports whether a directory has a registry that no other node has ever counted on: that of a
// single host, of a first node that no other node has joined, or of a restored backup.
func Alone(dir string) (bool, error) {
	id, _, err := readIdentity(dir)
	if err != nil {
		return false, openError(dir, err)
	}
	_, err = os.Stat(filepath.Join(dir, logFile))
	hasRegistry := err == nil || id.Cluster != ""
	return hasRegistry && !id.Member, nil
}

// readIdentity reads the identity in dir. known is false when there is none yet.
func readIdentity(dir string) (id identity, known bool, err error) {
	content, err := os.ReadFile(filepath.Join(dir, identityFile))
	if errors.Is(err, fs.ErrNotExist) {
		return identity{}, false, nil
	}
	if err != nil {
		return identity{}, false, err
	}
	if err := json.Unmarshal(content, &id); err != nil || id.ID == "" {
		e := errdefs.New(errdefs.Internal, "%s says nothing of use", filepath.Join(dir, identityFile))
		e.Hint = "bring it back from a copy, or move the whole directory away to begin anew"
		return identity{}, false, e
	}
	return id, true, nil
}

// write stores the identity in dir, and leaves either the old file or the new file there. The file is
// durable when write returns.
func (id identity) write(dir string) error {
	content, err := json.Marshal(id)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, identityFile)
	return files.Replace(path, append(content, '\n'), files.Options{Temp: path + ".next"})
}

// newUUID returns a random UUID of version 4.
func newUUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[6] = b[6]&0x0f | 0x40
	b[8] = b[8]&0x3f | 0x80
	s := hex.EncodeToString(b[:])
	return fmt.Sprintf("%s-%s-%s-%s-%s", s[:8], s[8:12], s[12:16], s[16:20], s[20:])
}
