package bucket

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// upload writes the chunks of one backup that the bucket lacks, and names them in the index. It's for one goroutine.
type upload struct {
	ctx      context.Context //nolint:containedctx // it's that of puts, and ends when a put fails
	puts     *errgroup.Group
	store    Store
	stored   inventory // gets the uploaded chunks too
	room     int       // for further objects
	suffix   string    // of the keys, so that no key is written again after it was garbage
	index    *index
	progress *Progress
	jobsLoss string // why the backup lacks the host's jobs, if index.HasLostJobs

	checkpoints stream
	counted     int64 // what progress.Done has of the current checkpoint
}

var _ checkpoint.Sink = (*upload)(nil)

func newUpload(ctx context.Context, p *prefix, progress *Progress) *upload {
	u := &upload{store: p.store, stored: p.stored, room: maxObjects - p.objects, suffix: rand.Text()[:10], index: p.next.index, progress: progress}
	u.puts, u.ctx = errgroup.WithContext(ctx)
	u.puts.SetLimit(parallel)
	u.checkpoints.upload = u
	return u
}

// run returns when no request is under way.
func (u *upload) run(cfg Config) (memory checkpoint.BackupReport, err error) {
	release := func() {}
	if cfg.HoldJobs != nil {
		release = cfg.HoldJobs()
	}
	defer release()
	if cfg.WithJobs != nil {
		err = cfg.WithJobs(u.ctx, u.addJobs)
	}
	if errors.Is(err, jobstore.ErrDamaged) {
		u.index.HasLostJobs, u.jobsLoss = true, errdefs.Of(err).Message
		err = nil
	}
	if err == nil {
		memory, err = u.addAll(cfg.Source, release)
	}
	if putErr := u.puts.Wait(); putErr != nil {
		return memory, putErr
	}
	return memory, err
}

func (u *upload) addJobs(store io.Reader, _ int64) (err error) {
	u.index.Jobs, err = u.addFile(io.NopCloser(store))
	return err
}

func (u *upload) addAll(from Source, releaseJobs func()) (memory checkpoint.BackupReport, err error) {
	// The code is read before and after the registry, since a deploy may end at any time in between.
	if _, err := u.addCode(from); err != nil {
		return memory, err
	}
	var sink checkpoint.Sink
	if u.index.HasMemory {
		sink = u
	}
	registry := stream{upload: u}
	memory, err = from.WriteRegistry(u.ctx, jobstore.ReleaseAtWrite(&registry, releaseJobs), sink)
	if err != nil {
		return memory, err
	}
	if u.index.Registry, err = registry.end(); err != nil {
		return memory, err
	}
	if u.index.Checkpoints, err = u.checkpoints.end(); err != nil {
		return memory, err
	}
	lacks, err := u.addCode(from)
	if u.index.HasLostJobs {
		lacks = append(lacks, fmt.Sprintf("%s (%s)", lacksJobs, u.jobsLoss))
	}
	if len(memory.Reasons) > 0 {
		lacks = append(lacks, fmt.Sprintf("the memory of %d sessions (%s)", memory.Lacking, memory.Reasons[0]))
	}
	u.index.Lacks = strings.Join(lacks, " and ")
	return memory, err
}

// addCode leaves out a bundle that no node has. lacks names it if it's in force.
func (u *upload) addCode(from Source) (lacks []string, err error) {
	kept, inForce := from.Bundles()
	for _, hash := range kept {
		if u.index.Bundles[hash] != nil {
			continue
		}
		archive, err := from.OpenBundle(u.ctx, hash)
		if err != nil {
			if hash == inForce {
				lacks = append(lacks, fmt.Sprintf("%s (%v)", lacksCode, err))
			}
			continue
		}
		if u.index.Bundles[hash], err = u.addFile(archive); err != nil {
			return nil, err
		}
	}
	return lacks, nil
}

func (u *upload) addFile(file io.ReadCloser) (chunks []string, err error) {
	defer func() { _ = file.Close() }() // it was only read
	s := stream{upload: u}
	if _, err := io.Copy(&s, file); err != nil {
		return nil, err
	}
	return s.end()
}

// Expect implements checkpoint.Sink.
func (u *upload) Expect(size int64) { u.progress.Total.Add(size) }

// Has implements checkpoint.Sink.
func (u *upload) Has(c checkpoint.Chunk) bool {
	hash := c.Hash.String()
	return u.index.Chunks[hash] == c.Size || u.stored.hasReadable(hash, c.Size)
}

// AddChunk implements checkpoint.Sink.
func (u *upload) AddChunk(c checkpoint.Chunk, data []byte) error {
	u.counted += c.Size
	return u.add(c, data)
}

// AddCheckpoint implements checkpoint.Sink.
func (u *upload) AddCheckpoint(c checkpoint.Content) error {
	line := checkpointLine{ID: c.ID.String(), Session: string(c.Session), Layout: c.Layout}
	size := int64(len(c.Layout))
	for _, chunk := range c.Chunks {
		hash := chunk.Hash.String()
		line.Chunks = append(line.Chunks, hash)
		u.index.Chunks[hash] = chunk.Size
		size += chunk.Size
	}
	u.progress.Done.Add(size - u.counted)
	u.counted = 0
	return json.NewEncoder(&u.checkpoints).Encode(line)
}

// add blocks while the most requests are under way.
func (u *upload) add(c checkpoint.Chunk, data []byte) error {
	if !u.Has(c) {
		if u.room <= 0 {
			return errTooManyObjects()
		}
		u.room--
		o, data := Object{Key: chunkFolder + c.Hash.String() + "-" + u.suffix, Size: c.Size}, bytes.Clone(data)
		u.stored.add(o)
		u.puts.Go(func() error {
			defer u.progress.Uploaded.Add(c.Size)
			return u.store.Put(u.ctx, o.Key, data)
		})
	}
	u.index.Chunks[c.Hash.String()] = c.Size
	u.progress.Done.Add(c.Size)
	return u.ctx.Err()
}

// stream cuts what is written to it into chunks.
type stream struct {
	upload  *upload
	pending bytes.Buffer
	chunks  []string
}

// Write implements io.Writer.
func (s *stream) Write(b []byte) (int, error) {
	s.upload.Expect(int64(len(b)))
	s.pending.Write(b)
	return len(b), s.flush(maxChunk)
}

func (s *stream) end() (chunks []string, err error) {
	err = s.flush(1)
	return s.chunks, err
}

func (s *stream) flush(atLeast int) error {
	for s.pending.Len() >= atLeast {
		data := s.pending.Next(maxChunk)
		c := checkpoint.Chunk{Hash: sha256.Sum256(data), Size: int64(len(data))}
		s.chunks = append(s.chunks, c.Hash.String())
		if err := s.upload.add(c, data); err != nil {
			return err
		}
	}
	return nil
}
