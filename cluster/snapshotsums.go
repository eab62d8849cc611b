package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/fsm"
)

const (
	snapshotMetaFile = "meta.json" // named so by raft
	// snapshotSumFile has the CRC-32 of snapshotMetaFile twice, so that its own damage costs no snapshot.
	snapshotSumFile = "meta.sum"
)

// summedSnapshots adds a checksum to the meta.json of each new snapshot, which has the index and the voters. Raft
// checks only the state beside it.
type summedSnapshots struct {
	raft.SnapshotStore

	dir string
}

// Create implements [raft.SnapshotStore].
func (s summedSnapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, cIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(v, index, term, c, cIndex, t)
	if err != nil {
		return nil, err
	}
	return summedSink{sink, filepath.Join(s.dir, sink.ID())}, nil
}

// write stores a registry without Raft, and returns the snapshot's id.
func (s summedSnapshots) write(registry *fsm.Snapshot, meta raft.SnapshotMeta) (id string, err error) {
	_, trans := raft.NewInmemTransport("") // It only encodes the addresses.
	sink, err := s.Create(raft.SnapshotVersionMax, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, trans)
	if err != nil {
		return "", err
	}
	return sink.ID(), registry.Persist(sink)
}

type summedSink struct {
	raft.SnapshotSink

	dir string
}

// Close implements [raft.SnapshotSink]. The snapshot is durable without its checksum, as one of format 1 is.
func (s summedSink) Close() error {
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	if meta, err := os.ReadFile(filepath.Join(s.dir, snapshotMetaFile)); err == nil {
		_ = os.WriteFile(filepath.Join(s.dir, snapshotSumFile), metaSum(meta), 0o600)
	}
	return nil
}

func metaSum(meta []byte) []byte {
	return bytes.Repeat(fmt.Appendf(nil, "%08x\n", crc32.ChecksumIEEE(meta)), 2)
}

// checkSnapshotMeta says what is wrong with the meta.json in a snapshot's folder.
func checkSnapshotMeta(dir string) error {
	content, err := os.ReadFile(filepath.Join(dir, snapshotMetaFile))
	if err != nil {
		return err
	}
	var meta raft.SnapshotMeta
	if err := json.Unmarshal(content, &meta); err != nil {
		return fmt.Errorf("%s: %w", snapshotMetaFile, err)
	}
	if meta.ID != filepath.Base(dir) || !strings.HasPrefix(meta.ID, fmt.Sprintf("%d-%d-", meta.Term, meta.Index)) {
		return errors.New(snapshotMetaFile + " doesn't fit its folder's name")
	}
	stored, _ := os.ReadFile(filepath.Join(dir, snapshotSumFile)) // An unreadable checksum counts as none.
	sums := strings.Fields(string(stored))
	if len(sums) == 2 && sums[0] == sums[1] && !bytes.HasPrefix(metaSum(content), []byte(sums[0])) {
		return fmt.Errorf("%s: %w", snapshotMetaFile, errWrongSum)
	}
	return nil
}
