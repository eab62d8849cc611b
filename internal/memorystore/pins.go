package memorystore

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// pinWait bounds a node's answer to one pin.
const pinWait = 15 * time.Second

// pinWhole pins a checkpoint if this node has all its files. Otherwise it fails with not_found, or with the
// error of the disk.
func (s *Store) pinWhole(h hash) error {
	isOpen, err := s.openIfExists()
	if err != nil {
		return err
	}
	if !isOpen {
		return s.readError(os.ErrNotExist)
	}
	if _, err := s.pinStored(h); err != nil {
		return s.readError(err)
	}
	isWhole, err := s.has(h) // A collection may have removed files just before the pin.
	if isWhole {
		return nil
	}
	s.unpin(h)
	if err != nil {
		return err
	}
	return errdefs.New(errdefs.NotFound, "a part of it is missing or damaged")
}

// Pin implements snakepitv1.MemoryServer.
func (v *Server) Pin(stream snakepitv1.Memory_PinServer) error {
	s, err := v.bound()
	if err == nil {
		err = s.servePins(stream)
	}
	return errdefs.ToStatus(errdefs.FromStatus(err))
}

func (s *Store) servePins(stream snakepitv1.Memory_PinServer) error {
	if !s.pinStreams.tryTake() {
		return errdefs.New(errdefs.Conflict, "%d other backups are reading from it", maxTransfers)
	}
	defer s.pinStreams.release()
	pinned := map[hash]bool{}
	defer func() {
		for h := range pinned {
			s.unpin(h)
		}
	}()
	for {
		request, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if len(request.GetManifest()) != len(hash{}) {
			return errdefs.New(errdefs.Protocol, "a hash has %d bytes", len(request.GetManifest()))
		}
		h := hash(request.GetManifest())
		response := &snakepitv1.MemoryPinResponse{}
		if !pinned[h] {
			err = s.pinWhole(h)
		}
		if err == nil {
			pinned[h] = true
		} else {
			response.Refusal = errdefs.Of(err).Message
		}
		if err := stream.Send(response); err != nil {
			return err
		}
	}
}

// remotePins keeps checkpoints on other nodes, by one stream to each node. It's for one goroutine.
type remotePins struct {
	peers   *peers
	streams map[string]*pinStream
}

// pinStream is the stream to one node. After an error the node isn't asked again.
type pinStream struct {
	client snakepitv1.Memory_PinClient
	cancel context.CancelFunc
	err    error
}

func newRemotePins(p *peers) *remotePins {
	return &remotePins{peers: p, streams: map[string]*pinStream{}}
}

// pin pins a checkpoint on each of the recorded nodes, so that one of them may fail later. If none of them
// has it, pin asks the other nodes.
func (p *remotePins) pin(ctx context.Context, h hash, recorded []string) (holders []string, failed failures) {
	_, others, failed := p.peers.members()
	sortBy(others, func(m Member) []bool { return []bool{slices.Contains(recorded, m.ID)} })
	for _, m := range others {
		if len(holders) > 0 && !slices.Contains(recorded, m.ID) {
			break
		}
		if err := p.streamTo(ctx, m.ID).pin(h); err != nil {
			failed = append(failed, failure{m, err})
		} else {
			holders = append(holders, m.ID)
		}
	}
	return holders, failed
}

func (p *remotePins) close() {
	for _, s := range p.streams {
		s.cancel()
	}
}

func (p *remotePins) streamTo(ctx context.Context, node string) *pinStream {
	if s := p.streams[node]; s != nil {
		return s
	}
	ctx, cancel := context.WithCancel(ctx)
	defer time.AfterFunc(pinWait, cancel).Stop()
	s := &pinStream{cancel: cancel}
	p.streams[node] = s
	conn, err := p.peers.Dial(ctx, node)
	if err == nil {
		s.client, err = snakepitv1.NewMemoryClient(conn).Pin(ctx)
	}
	s.err = errdefs.FromStatus(err)
	return s
}

func (s *pinStream) pin(h hash) error {
	if s.err != nil {
		return s.err
	}
	tooSlow := time.AfterFunc(pinWait, s.cancel)
	_ = s.client.Send(&snakepitv1.MemoryPinRequest{Manifest: h[:]}) // if it fails, Recv says why
	response, err := s.client.Recv()
	switch {
	case !tooSlow.Stop():
		s.err = errdefs.New(errdefs.HostUnreachable, "it hasn't answered within %s", pinWait)
	case err != nil:
		s.err = errdefs.FromStatus(err)
	case response.GetRefusal() != "":
		return errdefs.New(errdefs.NotFound, "%s", response.GetRefusal())
	}
	return s.err
}
