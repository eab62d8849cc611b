package memorystore

import (
	"context"
	"maps"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// PutSmall implements snakepitv1.MemoryServer.
func (v *Server) PutSmall(ctx context.Context, request *snakepitv1.MemoryPutSmallRequest) (*snakepitv1.MemoryPutSmallResponse, error) {
	s, err := v.bound()
	if err == nil {
		err = s.takeSmallCopies(ctx, request.GetCheckpoints())
	}
	return &snakepitv1.MemoryPutSmallResponse{}, errdefs.ToStatus(err)
}

func (s *Store) takeSmallCopies(ctx context.Context, sent []*snakepitv1.SmallCheckpoint) error {
	if err := s.openToWrite(); err != nil {
		return err
	}
	if err := s.copiesIn.take(ctx); err != nil {
		return err
	}
	defer s.copiesIn.release()
	all := make([]small, len(sent))
	for i, c := range sent {
		if i == maxBatch || len(c.GetHash()) != len(hash{}) || len(c.GetChunk()) > maxSmall {
			return errdefs.New(errdefs.Protocol, "small checkpoints are too many, too large or without a hash")
		}
		m, err := decodeFromNode(hash(c.GetHash()), c.GetManifest())
		if err != nil {
			return err
		}
		if len(m.chunks) != 1 || !m.chunks[0].matches(c.GetChunk()) {
			return errdefs.New(errdefs.Protocol, "the chunk that was sent with manifest %s isn't its only one", m.hash)
		}
		all[i] = small{m, c.GetChunk()}
	}
	return s.storeSmall(ctx, all...)
}

// smallSource sends a checkpoint of the journal.
type smallSource struct {
	small

	peers *peers
}

func (s smallSource) put(ctx context.Context, c call, base hash) error {
	// A node without room for the whole batch may have it for this checkpoint.
	err := s.peers.smallPutsTo(c.node.ID).share(ctx, s.small)
	if errdefs.ReasonOf(errdefs.FromStatus(err)) != errdefs.DiskFull {
		return err
	}
	return sender{s.m, s.each}.put(ctx, c, base)
}

func (s smallSource) each(_ context.Context, wanted []ref, use func(data []byte) error) error {
	if len(wanted) == 0 {
		return nil
	}
	return use(s.chunk)
}

func (smallSource) close() {}

func (p *peers) putSmall(ctx context.Context, node string, all []small) error {
	conn, err := p.Dial(ctx, node)
	if err != nil {
		return err
	}
	request := &snakepitv1.MemoryPutSmallRequest{}
	for _, one := range all {
		request.Checkpoints = append(request.Checkpoints, &snakepitv1.SmallCheckpoint{Hash: one.m.hash[:], Manifest: one.m.encoded, Chunk: one.chunk})
	}
	_, err = snakepitv1.NewMemoryClient(conn).PutSmall(ctx, request)
	return err
}

// smallPutsTo returns the batcher of the small checkpoints that go to a node.
func (p *peers) smallPutsTo(node string) *batcher {
	p.mu.Lock()
	defer p.mu.Unlock()
	if puts := p.smallPuts[node]; puts != nil {
		return puts
	}
	members := p.Members()
	maps.DeleteFunc(p.smallPuts, func(id string, _ *batcher) bool { return !hasNode(members, id) })
	p.smallPuts[node] = newBatcher(func(ctx context.Context, all []small) error { return p.putSmall(ctx, node, all) })
	return p.smallPuts[node]
}
