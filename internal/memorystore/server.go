package memorystore

import (
	"context"
	"errors"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// errStarting has the text by which a node of any release says that its store isn't open yet.
var errStarting = errors.New("the host is still starting")

// Server answers other nodes. A node's port opens before its store exists, so the zero value refuses
// all requests until Bind.
type Server struct {
	snakepitv1.UnimplementedMemoryServer

	store atomic.Pointer[Store]
}

// Bind gives the server its store.
func (v *Server) Bind(s *Store) { v.store.Store(s) }

func (v *Server) bound() (*Store, error) {
	if s := v.store.Load(); s != nil {
		return s, nil
	}
	return nil, errdefs.New(errdefs.HostUnreachable, "%v", errStarting)
}

// find returns the store, if it may have the file that a request names.
func (v *Server) find(name []byte) (*Store, hash, error) {
	if len(name) != len(hash{}) {
		return nil, hash{}, errdefs.New(errdefs.Protocol, "a hash has %d bytes", len(name))
	}
	s, err := v.bound()
	if err != nil {
		return nil, hash{}, err
	}
	isOpen, err := s.openIfExists()
	if err == nil && !isOpen {
		err = s.readError(os.ErrNotExist)
	}
	return s, hash(name), err
}

// Check implements snakepitv1.MemoryServer.
func (v *Server) Check(_ context.Context, request *snakepitv1.MemoryCheckRequest) (*snakepitv1.MemoryCheckResponse, error) {
	s, h, err := v.find(request.GetManifest())
	if errors.Is(err, errdefs.ErrNotFound) {
		return &snakepitv1.MemoryCheckResponse{}, nil
	}
	if err != nil {
		return nil, errdefs.ToStatus(err)
	}
	if s.index.isWithdrawn(h) {
		return &snakepitv1.MemoryCheckResponse{}, nil
	}
	isComplete, err := s.has(h)
	return &snakepitv1.MemoryCheckResponse{Complete: isComplete}, errdefs.ToStatus(err)
}

// AwaitRepair implements snakepitv1.MemoryServer.
func (v *Server) AwaitRepair(ctx context.Context, _ *snakepitv1.MemoryAwaitRepairRequest) (*snakepitv1.MemoryAwaitRepairResponse, error) {
	s, err := v.bound()
	if err != nil {
		return nil, errdefs.ToStatus(err)
	}
	s.repair.awaitRound(ctx)
	return &snakepitv1.MemoryAwaitRepairResponse{}, nil
}

// ReadManifest implements snakepitv1.MemoryServer.
func (v *Server) ReadManifest(_ context.Context, request *snakepitv1.MemoryReadManifestRequest) (*snakepitv1.MemoryReadManifestResponse, error) {
	s, h, err := v.find(request.GetManifest())
	if err != nil {
		return nil, errdefs.ToStatus(err)
	}
	if kept := s.disk.journal.read(manifestName(h)); kept != nil {
		return &snakepitv1.MemoryReadManifestResponse{Data: kept[min(int(request.GetOffset()), len(kept)):]}, nil
	}
	piece, err := readPiece(s.disk.manifestPath(h), int64(request.GetOffset()))
	if err != nil {
		return nil, errdefs.ToStatus(s.readError(err))
	}
	return &snakepitv1.MemoryReadManifestResponse{Data: piece}, nil
}

func readPiece(path string, offset int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // nothing was written
	return io.ReadAll(io.NewSectionReader(f, offset, pieceSize))
}

// ReadChunk implements snakepitv1.MemoryServer.
func (v *Server) ReadChunk(_ context.Context, request *snakepitv1.MemoryReadChunkRequest) (*snakepitv1.MemoryReadChunkResponse, error) {
	s, h, err := v.find(request.GetChunk())
	if err != nil {
		return nil, errdefs.ToStatus(err)
	}
	if request.GetSize() > maxChunkSize {
		return nil, errdefs.ToStatus(errdefs.New(errdefs.Protocol, "no chunk has %d bytes", request.GetSize()))
	}
	b, err := s.readChunk(ref{h, request.GetSize()}) // gRPC reads the buffer later, so it's never freed.
	if err != nil {
		return nil, errdefs.ToStatus(s.readError(err))
	}
	return &snakepitv1.MemoryReadChunkResponse{Data: b.data}, nil
}

func (s *Store) readError(err error) error {
	if isLost(err) {
		return errdefs.New(errdefs.NotFound, "%s", whyUnreadable(err))
	}
	return s.diskError(err)
}

// Put implements snakepitv1.MemoryServer.
func (v *Server) Put(stream snakepitv1.Memory_PutServer) error {
	s, err := v.bound()
	if err == nil {
		err = s.takeCopy(stream.Context(), stream)
	}
	return errdefs.ToStatus(errdefs.FromStatus(err))
}

func (s *Store) takeCopy(ctx context.Context, stream snakepitv1.Memory_PutServer) error {
	if err := s.openToWrite(); err != nil {
		return err
	}
	if err := s.copiesIn.take(ctx); err != nil {
		return err
	}
	defer s.copiesIn.release()
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	release, err := s.largeBlocks.takeIfLarge(ctx, int(first.GetManifestSize()))
	if err != nil {
		return err
	}
	defer release()
	m, err := receiveManifest(stream, first)
	if err != nil {
		return err
	}
	var base *manifest
	if name := first.GetBase(); len(name) == len(hash{}) {
		base, _ = s.disk.readManifest(hash(name)) // without it every chunk is checked
	}
	return s.receiveChunks(ctx, stream, m, base)
}

func receiveManifest(stream snakepitv1.Memory_PutServer, first *snakepitv1.MemoryPutRequest) (*manifest, error) {
	size := int64(first.GetManifestSize())
	if len(first.GetManifest()) != len(hash{}) || size > int64(maxManifest) {
		return nil, errdefs.New(errdefs.Protocol, "a manifest has a hash of %d bytes, and a size of %d", len(first.GetManifest()), size)
	}
	encoded := first.GetData()
	for int64(len(encoded)) < size {
		next, err := stream.Recv()
		if err != nil {
			return nil, err
		}
		encoded = append(encoded, next.GetData()...)
	}
	return decodeFromNode(hash(first.GetManifest()), encoded)
}

func (s *Store) receiveChunks(ctx context.Context, stream snakepitv1.Memory_PutServer, m, base *manifest) error {
	lacking, err := s.admit(ctx, m)
	if err != nil {
		return err
	}
	defer s.unpin(m.hash)
	if s.findsDamage(ctx, toSend(m, base, nil)) {
		lacking = s.lacking(m)
	}
	w := s.newWriter(m)
	defer w.abort()
	w.stageManifest()
	if err := stream.Send(&snakepitv1.MemoryPutResponse{Wanted: m.marks(lacking)}); err != nil {
		return err
	}
	for _, chunk := range lacking {
		next, err := stream.Recv()
		if err != nil {
			return err
		}
		if err := w.putChunk(chunk, buffer{data: next.GetData()}); err != nil {
			return err
		}
	}
	return w.commit()
}

// findsDamage reads those of some chunks that have a file, and marks the damaged ones. A file that
// another session has left long ago must not count as the second copy of new data.
func (s *Store) findsDamage(ctx context.Context, chunks []ref) (isFound bool) {
	const limit = 5 * time.Second // The sender sees no progress meanwhile, and would give up.
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, chunk := range chunks {
		if ctx.Err() != nil {
			break
		}
		if !s.disk.hasChunk(chunk) {
			continue
		}
		b, err := s.readChunk(chunk)
		if err == nil {
			b.free()
		}
		isFound = isFound || err != nil
	}
	return isFound
}
