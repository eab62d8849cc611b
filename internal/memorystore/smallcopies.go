package memorystore

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// askWait bounds the question whether a node reads journals.
const askWait = time.Second

// smallLink is what one start of a node has said about PutSmall.
type smallLink struct {
	incarnation uint64
	puts        *batcher // nil: its program lacks that call, and reads no journal
}

// PutSmall implements snakepitv1.MemoryServer.
func (v *Server) PutSmall(ctx context.Context, request *snakepitv1.MemoryPutSmallRequest) (*snakepitv1.MemoryPutSmallResponse, error) {
	s, err := v.bound()
	if err == nil && len(request.GetCheckpoints()) > 0 {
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
		if i == maxBatch || len(c.GetHash()) != len(hash{}) || len(c.GetChunk()) > checkpoint.MaxSmall {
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
	if link := s.peers.smallLinkTo(c.node); link != nil {
		// A node without room for the whole batch may have it for this checkpoint.
		if err := link.share(ctx, s.small); errdefs.ReasonOf(errdefs.FromStatus(err)) != errdefs.DiskFull {
			return err
		}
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

// askAboutJournals asks each start of a node once. A node that is down keeps the answer of its last start.
func (p *peers) askAboutJournals(ctx context.Context) {
	links := map[string]smallLink{}
	for _, m := range p.Members() {
		link, isKnown := p.linkTo(m)
		if !isKnown && m.ID != p.ID() && m.State != Down {
			link, isKnown = p.ask(ctx, m)
		}
		if isKnown {
			links[m.ID] = link
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.smallLinks = links
}

func (p *peers) ask(ctx context.Context, m Member) (link smallLink, hasAnswered bool) {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	link.incarnation = m.Incarnation
	if err := p.putSmall(ctx, m.ID, nil); err != nil {
		return link, errors.Is(errdefs.FromStatus(err), errdefs.ErrUnimplemented)
	}
	link.puts = newBatcher(func(ctx context.Context, all []small) error { return p.putSmall(ctx, m.ID, all) })
	return link, true
}

func (p *peers) linkTo(m Member) (_ smallLink, isKnown bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	link, isKnown := p.smallLinks[m.ID]
	return link, isKnown && link.incarnation == m.Incarnation
}

// smallLinkTo returns nil unless a node is known to have PutSmall.
func (p *peers) smallLinkTo(m Member) *batcher {
	if link, isKnown := p.linkTo(m); isKnown {
		return link.puts
	}
	return nil
}

// allReadJournals is false during an upgrade from a program that doesn't, so that each node can still go back.
func (p *peers) allReadJournals() bool {
	return !slices.ContainsFunc(p.Members(), func(m Member) bool { return m.ID != p.ID() && p.smallLinkTo(m) == nil })
}
