package bucket

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"

	"github.com/snakepit-go/snakepit/internal/backupfile"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// registryFile is a backup file up to its checkpoints.
type registryFile struct {
	header   backupfile.Header
	registry *fsm.Snapshot
}

// readRegistry checks no hash, since the download has checked each chunk.
func (b *Backup) readRegistry(ctx context.Context) (f registryFile, err error) {
	err = b.silentDownload().readStream(ctx, b.index.Registry, func(from io.Reader) (err error) {
		r := bufio.NewReader(from)
		_, _ = r.Discard(len(backupfile.Magic)) // The next read has the same error.
		line, _ := r.ReadSlice('\n')
		if json.Unmarshal(line, &f.header) != nil {
			return errdefs.New(errdefs.InvalidArguments, "backup %s is damaged: its registry has no header", b.Name).Because(errNoChunk)
		}
		if f.header.Rules > replicated.LatestRules {
			return fsm.VersionMismatch(f.header.Rules, replicated.LatestRules)
		}
		f.registry, err = fsm.ReadSnapshot(r)
		return err
	})
	return f, err
}

// write writes the beginning of a backup file with memory.
func (f registryFile) write(w io.Writer) error {
	var records bytes.Buffer
	if err := f.registry.Write(&records); err != nil {
		return err
	}
	f.header.Format = backupfile.FormatWithMemory
	f.header.Size, f.header.SHA256 = int64(records.Len()), fmt.Sprintf("%x", sha256.Sum256(records.Bytes()))
	line, err := json.Marshal(f.header)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(w, "%s%s\n", backupfile.Magic, line); err != nil {
		return err
	}
	_, err = records.WriteTo(w)
	return err
}
