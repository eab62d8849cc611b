package cluster

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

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
	// Format is diskFormat once the log has that format. A program of format 1 drops the field.
	Format int `json:"format,omitempty"`
	// Loss is what the log has lost, until a start has told of it.
	Loss logLoss `json:"loss,omitempty"`
	// Owed is set from the loss of entries that other voters may count on, until the node has caught up.
	Owed owedEntries `json:"owed,omitzero"`
}

// start is one run of a node's process.
type start struct {
	Nonce   string           `json:"nonce"`
	Machine driver.MachineID `json:"machine"`
	Process driver.Process   `json:"process"`
}

const (
	identityFile = "node.json"
	identityCopy = "node.copy.json"
	// sumField begins the last field of those files: the CRC-32 of all bytes before it.
	sumField = `,"sum":"`
)

// NodeID returns the id of the node in a directory, without opening the registry. It makes the id if
// there is none yet. A certificate names the node, and is asked for before there is a port to join by.
// No other process may use the directory meanwhile.
//
// Errors: as those of [Open].
func NodeID(dir string) (string, error) {
	d := &disk{dir: dir}
	if err := d.openIdentity(); err != nil {
		return "", openError(dir, err)
	}
	return d.identity.ID, nil
}

// HasFiles reports whether a directory has, or may have, any of a node's files. Other entries, such as lost+found, don't count.
func HasFiles(dir string) bool {
	return slices.ContainsFunc([]string{identityFile, identityCopy, logFile, tailFileName, snapshotsDir}, func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return !errors.Is(err, fs.ErrNotExist)
	})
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
	hasRegistry := err == nil || id.Cluster != "" || id.Format != 0
	return hasRegistry && !id.Member, nil
}

// readIdentity reads the first sound copy of the identity in dir. known is false when there is none yet.
func readIdentity(dir string) (id identity, known bool, err error) {
	isDamaged := false
	for _, name := range []string{identityFile, identityCopy} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return identity{}, false, err
		}
		id, isSound := decodeIdentity(content)
		if isSound && id.Format > diskFormat {
			return identity{}, false, errdefs.New(errdefs.VersionMismatch, "the registry in %s has format %d, and this program reads up to %d: start the newer program", dir, id.Format, diskFormat)
		}
		if isSound {
			return id, true, nil
		}
		isDamaged = true
	}
	if isDamaged {
		e := errdefs.New(errdefs.Internal, "%s is damaged, and has no sound copy", filepath.Join(dir, identityFile))
		e.Hint = "bring it back from a copy, or move the whole directory away to begin anew"
		return identity{}, false, e
	}
	return identity{}, false, nil
}

func decodeIdentity(content []byte) (id identity, isSound bool) {
	if err := json.Unmarshal(content, &id); err != nil || id.ID == "" {
		return id, false
	}
	fields, _, hasSum := bytes.Cut(content, []byte(sumField))
	if !hasSum {
		return id, id.Format == 0
	}
	return id, bytes.Equal(content, withSum(fields))
}

// withSum ends a JSON object that lacks its closing brace.
func withSum(fields []byte) []byte {
	return fmt.Appendf(nil, "%s%s%08x\"}\n", fields, sumField, crc32.ChecksumIEEE(fields))
}

func (id identity) encode() ([]byte, error) {
	content, err := json.Marshal(id)
	return withSum(bytes.TrimSuffix(content, []byte("}"))), err
}

// write stores both copies of the identity in dir, and leaves either the old or the new content in each. They are
// durable when write returns.
func (id identity) write(dir string) error {
	content, err := id.encode()
	if err != nil {
		return err
	}
	for _, name := range []string{identityFile, identityCopy} {
		path := filepath.Join(dir, name)
		if err := files.Replace(path, content, files.Options{Temp: path + ".next"}); err != nil {
			return err
		}
	}
	return nil
}

// restoreCopies writes the identity unless both copies have it.
func (id identity) restoreCopies(dir string) error {
	want, err := id.encode()
	if err != nil {
		return err
	}
	for _, name := range []string{identityFile, identityCopy} {
		if got, _ := os.ReadFile(filepath.Join(dir, name)); !bytes.Equal(got, want) { // an unreadable copy differs too
			return id.write(dir)
		}
	}
	return nil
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
