package bucket

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/memorystore"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// File is a backup in the form of a backup file, with the code that no file has.
type File struct {
	io.Reader

	// Generation is that of the Backup.
	Generation uint64
	// EachBundle passes each deployed archive to use.
	EachBundle func(use func(hash string, archive io.Reader) error) error
	// WriteJobs downloads the store of jobs, which Reader lacks; nil: the backup has none.
	WriteJobs func(to io.Writer) error
}

// ErrJobsLost is the error of File.WriteJobs for the damaged store of a backup that was chosen by its name. The rest
// of that backup can be restored.
var ErrJobsLost = errors.New("the backup's store of jobs is damaged")

// Read downloads the backup while use reads it. progress gets bytes, from one goroutine at a time. If the download
// fails, Read returns that error in place of the error of use.
func (b *Backup) Read(ctx context.Context, progress func(done, total int64), use func(*File) error) error {
	d := &download{Backup: b, progress: progress}
	if b.isFilled() {
		maps.Copy(b.index.Chunks, b.filling.sizes)
	}
	for _, size := range b.index.Chunks {
		d.total += size
	}
	f := &File{Generation: b.Generation, EachBundle: func(use func(string, io.Reader) error) error { return d.eachBundle(ctx, use) }}
	if len(b.index.Jobs) > 0 || b.index.HasLostJobs {
		f.WriteJobs = func(to io.Writer) error { return d.writeJobs(ctx, to) }
	}
	return pipe(ctx, d.writeFile, func(r io.Reader) error {
		f.Reader = r
		return use(f)
	})
}

// pipe lets read take what write gives. It returns the error of the side that has failed first.
func pipe(ctx context.Context, write func(context.Context, io.Writer) error, read func(io.Reader) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	r, w := io.Pipe()
	var writing sync.WaitGroup
	defer writing.Wait()
	defer func() { _ = r.Close() }() // never fails
	writing.Go(func() {
		err := write(ctx, w)
		if err != nil {
			fail(err)
		}
		w.CloseWithError(err)
	})
	if err := read(r); err != nil {
		fail(err)
		return context.Cause(ctx)
	}
	return nil
}

// download is one run of Backup.Read.
type download struct {
	*Backup

	mu          sync.Mutex // guards done, and orders the calls of progress
	done, total int64
	progress    func(done, total int64)
}

// silentDownload reads a part of the backup before a restore begins.
func (b *Backup) silentDownload() *download {
	return &download{Backup: b, progress: func(_, _ int64) {}}
}

// eachBundle passes over a damaged bundle of a backup that was chosen by its name.
func (d *download) eachBundle(ctx context.Context, use func(hash string, archive io.Reader) error) error {
	for hash, chunks := range d.index.Bundles {
		err := d.readStream(ctx, chunks, func(r io.Reader) error { return use(hash, r) })
		switch {
		case d.isNamed && errors.Is(err, errNoChunk):
			d.LostBundles = append(d.LostBundles, hash)
		case err != nil:
			return err
		}
	}
	return nil
}

func (d *download) writeJobs(ctx context.Context, to io.Writer) error {
	if d.index.HasLostJobs {
		return ErrJobsLost
	}
	err := d.writeStream(ctx, d.index.Jobs, to)
	if d.isNamed && errors.Is(err, errNoChunk) {
		return ErrJobsLost
	}
	return err
}

func (d *download) writeFile(ctx context.Context, w io.Writer) (err error) {
	if d.isFilled() {
		err = d.filling.write(w)
	} else {
		err = d.writeStream(ctx, d.index.Registry, w)
	}
	if err != nil || (!d.index.HasMemory && !d.isFilled()) {
		return err
	}
	archive := memorystore.NewArchive(w)
	chunks, err := d.addCheckpoints(ctx, archive)
	if err != nil {
		return err
	}
	err = d.eachChunk(ctx, chunks, func(hash string, data []byte) error {
		switch {
		case data != nil:
			return archive.AddChunk(parseHash(hash), data)
		case d.isNamed: // The restore counts the sessions whose checkpoints lack a chunk.
			return nil
		}
		return d.errDamaged(hash)
	})
	if err != nil {
		return err
	}
	return archive.End()
}

// addCheckpoints leaves out the checkpoints of which the bucket lacks a chunk. It returns each chunk of the others once.
func (d *download) addCheckpoints(ctx context.Context, to memorystore.Archive) (chunks []string, err error) {
	isListed := map[string]bool{}
	add := func(line checkpointLine) error {
		if !d.stored.hasAll(d.index, line.Chunks) {
			return nil
		}
		c := checkpoint.Content{ID: parseHash(line.ID), Session: driver.SessionID(line.Session), Layout: line.Layout}
		for _, hash := range line.Chunks {
			c.Chunks = append(c.Chunks, checkpoint.Chunk{Hash: parseHash(hash), Size: d.index.Chunks[hash]})
			if !isListed[hash] {
				isListed[hash] = true
				chunks = append(chunks, hash)
			}
		}
		return to.AddCheckpoint(c)
	}
	if err := d.eachCheckpoint(ctx, add); err != nil || !d.isFilled() {
		return chunks, err
	}
	for _, line := range d.filling.checkpoints {
		if err := add(line); err != nil {
			return nil, err
		}
	}
	return chunks, nil
}

func (d *download) eachCheckpoint(ctx context.Context, use func(checkpointLine) error) error {
	return d.readStream(ctx, d.index.Checkpoints, func(lines io.Reader) error {
		for decoder := json.NewDecoder(lines); ; {
			var line checkpointLine
			switch err := decoder.Decode(&line); {
			case errors.Is(err, io.EOF):
				return nil
			case err != nil:
				return errdefs.Wrap(errdefs.InvalidArguments, err, "backup %s is damaged", d.Name)
			}
			if err := use(line); err != nil {
				return err
			}
		}
	})
}

func parseHash(text string) (h checkpoint.Hash) {
	b, _ := hex.DecodeString(text) // a wrong text gives a hash that nothing has
	copy(h[:], b)
	return h
}

func (d *download) readStream(ctx context.Context, chunks []string, read func(io.Reader) error) error {
	return pipe(ctx, func(ctx context.Context, w io.Writer) error { return d.writeStream(ctx, chunks, w) }, read)
}

func (d *download) writeStream(ctx context.Context, chunks []string, w io.Writer) error {
	return d.eachChunk(ctx, chunks, func(hash string, data []byte) error {
		if data == nil {
			return d.errDamaged(hash)
		}
		_, err := w.Write(data)
		return err
	})
}

// eachChunk passes chunks to use, in order. data is nil for a chunk that is missing or damaged.
func (d *download) eachChunk(ctx context.Context, chunks []string, use func(hash string, data []byte) error) error {
	for batch := range slices.Chunk(chunks, parallel) {
		data := make([][]byte, len(batch))
		gets, ctx := errgroup.WithContext(ctx)
		for i, hash := range batch {
			gets.Go(func() (err error) {
				data[i], err = d.get(ctx, hash)
				return err
			})
		}
		if err := gets.Wait(); err != nil {
			return err
		}
		for i, hash := range batch {
			d.count(d.index.Chunks[hash])
			if err := use(hash, data[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *download) get(ctx context.Context, hash string) ([]byte, error) {
	for _, o := range d.stored[hash] {
		if o.Size > maxChunk {
			continue
		}
		data, err := d.store.Get(ctx, o)
		if err != nil || sha256.Sum256(data) == parseHash(hash) {
			return data, err
		}
	}
	return nil, nil
}

func (d *download) count(size int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.done = min(d.done+size, d.total) // Bundles may share chunks.
	d.progress(d.done, d.total)
}

var errNoChunk = errors.New("the bucket has no intact chunk")

func (d *download) errDamaged(hash string) error {
	e := errdefs.New(errdefs.InvalidArguments, "backup %s is damaged: the bucket has no intact chunk %s", d.Name, hash)
	e.Hint = salvageHint
	if d.isNamed {
		e.Hint = "nothing was changed: choose another backup"
	}
	return e.Because(errNoChunk)
}
