package cluster

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"hash"
	"io"

	"github.com/snakepit-go/snakepit/internal/backupfile"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	backupMagic      = backupfile.Magic
	backupFormat     = backupfile.Format
	formatWithMemory = backupfile.FormatWithMemory
	// maxBackupHeader bounds the line of JSON, in bytes.
	maxBackupHeader = 4096
)

type backupHeader = backupfile.Header

// Backup writes the registry as it is at one moment, with all that any node acknowledged before the
// call: sessions with their state, and what else the nodes share. [Restore] reads it. Any node can
// write a backup while there is a majority. Backup blocks until the backup is written; ctx bounds that
// wait. A backup has the state of sessions, and needs the same protection as the registry's own files.
// Errors: no_quorum, deadline, cancelled, those of w.
func (n *Node) Backup(ctx context.Context, w io.Writer) error {
	_, err := n.BackupWith(ctx, w, nil, nil)
	return err
}

// currentSnapshot returns the registry with all that any node has acknowledged.
func (n *Node) currentSnapshot(ctx context.Context) (*fsm.Snapshot, error) {
	if err := n.check(ctx); err != nil {
		return nil, err
	}
	if err := n.Consistent(ctx); err != nil {
		return nil, err
	}
	return n.machine.Copy()
}

// writeBackup writes the records twice: the first time only for their size and hash, which
// the header has.
func writeBackup(ctx context.Context, w io.Writer, s *fsm.Snapshot, node string, format int) error {
	sum := newHashingStream(nil)
	if err := s.Write(contextWriter{ctx, sum}); err != nil {
		return err
	}
	line, err := json.Marshal(backupHeader{
		Format: format, Cluster: s.Cluster(), Node: node, Generation: s.Generation(), Index: s.Index(), Rules: s.Rules(),
		Sessions: s.Sessions(), Size: sum.size, SHA256: sum.text(),
	})
	if err != nil {
		return err
	}
	if _, err := io.WriteString(w, backupMagic+string(line)+"\n"); err != nil {
		return err
	}
	return s.Write(contextWriter{ctx, w})
}

// contextWriter stops writing when a context ends.
type contextWriter struct {
	ctx context.Context //nolint:containedctx // it lives as long as one call
	to  io.Writer
}

func (w contextWriter) Write(b []byte) (int, error) {
	if w.ctx.Err() != nil {
		return 0, errdefs.Wrap(errdefs.ReasonOf(w.ctx.Err()), w.ctx.Err(), "the backup isn't whole")
	}
	return w.to.Write(b)
}

// backup is a backup whose registry has been read.
type backup struct {
	header   backupHeader
	snapshot *fsm.Snapshot
	archive  io.Reader // the checkpoints, which are yet to be read and checked; nil: the backup has none
}

// readBackup reads a registry, and makes sure that it's whole. It refuses a backup whose records have
// more than limit bytes.
func readBackup(from io.Reader, limit int64) (*backup, error) {
	r := bufio.NewReaderSize(from, 64<<10)
	if err := skipJobs(r); err != nil {
		return nil, err
	}
	header, err := readBackupHeader(r)
	if err != nil {
		return nil, err
	}
	if header.Size > limit {
		e := errdefs.New(errdefs.PayloadTooLarge, "the backup has %d bytes, and this registry holds at most %d", header.Size, limit)
		e.Hint = "nothing was changed: raise max_sessions"
		return nil, e
	}
	sum := newHashingStream(io.LimitReader(r, header.Size))
	s, err := fsm.ReadSnapshot(sum)
	if _, readErr := io.Copy(io.Discard, sum); readErr != nil {
		return nil, errdefs.Wrap(errdefs.Internal, readErr, "the backup can't be read")
	}
	switch {
	case sum.size < header.Size:
		return nil, badBackup("it ends after %d of %d bytes", sum.size, header.Size)
	case sum.text() != header.SHA256:
		return nil, badBackup("its content isn't what was written")
	case err != nil:
		return nil, err
	}
	if header.Format == formatWithMemory {
		return &backup{header: header, snapshot: s, archive: r}, nil
	}
	if _, err := r.ReadByte(); !errors.Is(err, io.EOF) {
		return nil, badBackup("something follows its end")
	}
	return &backup{header: header, snapshot: s}, nil
}

// skipJobs passes over a store of jobs, which is no part of a registry.
func skipJobs(r *bufio.Reader) error {
	if hasJobs, err := backupfile.HasJobs(r); err != nil || !hasJobs {
		return err
	}
	return backupfile.ReadJobs(r, io.Discard)
}

func readBackupHeader(r *bufio.Reader) (header backupHeader, err error) {
	magic := make([]byte, len(backupMagic))
	if _, err := io.ReadFull(r, magic); err != nil || string(magic) != backupMagic {
		return header, errdefs.New(errdefs.InvalidArguments, "this isn't a backup of a registry")
	}
	line, err := r.ReadSlice('\n')
	if err != nil || len(line) > maxBackupHeader {
		return header, badBackup("it ends within its header")
	}
	if err := json.Unmarshal(line, &header); err != nil || header.Size < 0 {
		return header, badBackup("its header says nothing of use")
	}
	if header.Format > formatWithMemory {
		e := errdefs.New(errdefs.VersionMismatch, "the backup has format %d, and this program knows %d", header.Format, backupfile.FormatWithJobs)
		e.Hint = "restore it with the program that wrote it, or a newer one"
		return header, e
	}
	if header.Rules > replicated.LatestRules {
		return header, fsm.VersionMismatch(header.Rules, replicated.LatestRules)
	}
	return header, nil
}

func badBackup(format string, args ...any) error { return backupfile.Damaged(format, args...) }

// hashingStream measures and hashes what passes through it.
type hashingStream struct {
	from io.Reader
	hash hash.Hash
	size int64
}

func newHashingStream(from io.Reader) *hashingStream {
	return &hashingStream{from: from, hash: sha256.New()}
}

func (s *hashingStream) Read(b []byte) (int, error) {
	n, err := s.from.Read(b)
	_, _ = s.Write(b[:n]) // never fails
	return n, err
}

func (s *hashingStream) Write(b []byte) (int, error) {
	s.size += int64(len(b))
	return s.hash.Write(b)
}

func (s *hashingStream) text() string { return hex.EncodeToString(s.hash.Sum(nil)) }
