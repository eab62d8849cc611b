package memorystore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// pieceSize is how many bytes of a manifest go into one message.
	pieceSize = 1 << 20
	// startWait is how long a checkpoint waits for a member whose store isn't open yet, if no other node takes its copy.
	startWait = 30 * time.Second
)

// Replicate implements [checkpoint.Store].
func (s *Store) Replicate(ctx context.Context, manifest checkpoint.Hash, of checkpoint.Row) ([]string, error) {
	if s.peers == nil {
		return nil, nil
	}
	starts := s.repair.starts.Load()
	nodes, err := s.ReplicateFrom(ctx, s.peers.ID(), manifest, of)
	if err == nil {
		s.index.markCopied(manifest, starts)
	}
	return nodes, err
}

// ReplicateFrom implements [checkpoint.Store].
func (s *Store) ReplicateFrom(ctx context.Context, node string, manifest checkpoint.Hash, of checkpoint.Row) ([]string, error) {
	c := &copies{group: group{manifest, []*checkpoint.Row{&of}}, s: s, view: s.view()}
	c.add(node)
	if len(c.view.members) == 1 && c.view.members[0].ID == c.view.self {
		return idsOf(c.holders), nil
	}
	c.skipsBroken = true
	err := c.complete(ctx)
	for until := time.Now().Add(startWait); c.awaitsStart(err) && time.Now().Before(until) && sleep.For(ctx, watchEvery); {
		err = c.complete(ctx)
	}
	if len(c.holders) >= checkpoint.MinCopies {
		err = nil // The census shows the copies that are missing, and repair makes them.
	}
	return idsOf(c.holders), err
}

// awaitsStart reports whether the second copy has failed with err, and a node that is starting will soon take it.
func (c *copies) awaitsStart(err error) bool {
	return len(c.holders) < checkpoint.MinCopies && errors.Is(err, errStarting)
}

// targets lists the other nodes that should get a further copy of a row's checkpoint, best first. Among equal
// nodes each session has its own order, which spreads the copies.
func (s *Store) targets(of checkpoint.Row, holders []Member, view clusterView) []Member {
	nodes := slices.DeleteFunc(slices.Clone(view.members), func(m Member) bool { return m.ID == view.self || !view.needs(holders, m) })
	slices.SortFunc(nodes, func(a, b Member) int {
		rankA, rankB := sha256.Sum256([]byte(a.ID+string(of.Session))), sha256.Sum256([]byte(b.ID+string(of.Session)))
		return bytes.Compare(rankA[:], rankB[:])
	})
	kept := staying(holders)
	sortBy(nodes, func(m Member) []bool {
		stays := m.State == Up && !m.HasDrain
		return []bool{
			stays && view.widens(kept, m, zoneOf), stays && view.widens(kept, m, machineOf),
			s.peers.isHealthy(m), slices.Contains(of.Nodes, m.ID), s.peers.HasPool(m.ID, of.Pool),
		}
	})
	return nodes
}

// copyTo puts a checkpoint on the first of the targets that takes it, and returns that node's id.
func (s *Store) copyTo(ctx context.Context, h hash, of checkpoint.Row, targets []Member, down failures) (string, error) {
	if len(targets) == 0 {
		return "", noCopy(down)
	}
	if err := s.copiesOut.take(ctx); err != nil {
		return "", err
	}
	defer s.copiesOut.release()
	r, err := s.openSource(ctx, h, of.Nodes)
	if err != nil {
		return "", err
	}
	defer r.close()
	_, node, failed := firstAnswer(ctx, s.peers, targets, func(ctx context.Context, c call) (struct{}, error) {
		return struct{}{}, r.put(ctx, c, of.Manifest)
	})
	switch {
	case node != "":
		return node, nil
	case ctx.Err() != nil:
		return "", errdefs.Ended(ctx, "while the checkpoint was copied to another node")
	}
	return "", noCopy(append(failed, down...))
}

// source is a checkpoint that is open to be sent.
type source interface {
	put(ctx context.Context, c call, base hash) error
	close()
}

func (s *Store) openSource(ctx context.Context, h hash, nodes []string) (source, error) {
	if one, isFound := s.disk.journal.small(h); isFound {
		return smallSource{one, s.peers}, nil
	}
	return s.openReader(ctx, h, nodes)
}

// noCopy is the error for a checkpoint that no other node has taken. It has the reason of the first
// node that has said what to do.
func noCopy(failed failures) error {
	e := errdefs.New(errdefs.HostUnreachable, "no other node takes a copy of the checkpoint: %s", cmp.Or(failed.String(), "none is known"))
	e.Hint = "`snakepit cluster status` says which nodes don't answer, and what to do; to answer while one is down, a cluster of two nodes needs a third, or session_durability: async"
	if slices.ContainsFunc(failed, failure.isStarting) {
		e = e.Because(errStarting)
	}
	for _, f := range failed {
		cause := errdefs.Of(f.err)
		if cause.Reason == errdefs.DiskFull || cause.Reason == errdefs.VersionMismatch || cause.Reason == errdefs.NotFound {
			e.Reason, e.Hint = cause.Reason, cause.Hint
			break
		}
	}
	return e
}

// sender gives a checkpoint to other nodes.
type sender struct {
	m    *manifest
	each func(ctx context.Context, chunks []ref, use func(data []byte) error) error // as reader.each
}

func (r *reader) put(ctx context.Context, c call, base hash) error {
	return sender{r.m, r.each}.put(ctx, c, base)
}

// put sends the checkpoint to a node, and returns when it's on that node's disk. base is the session's last checkpoint.
func (r sender) put(ctx context.Context, c call, base hash) error {
	stream, err := c.Put(ctx)
	if err != nil {
		return err
	}
	err = r.send(ctx, stream, base, c.progress)
	if err != nil && !errors.Is(err, io.EOF) { // After io.EOF the node has ended the call, and Recv says why.
		return err
	}
	_, end := stream.Recv()
	if end != nil && !errors.Is(end, io.EOF) {
		return end
	}
	if end == nil || err != nil {
		return errdefs.New(errdefs.Protocol, "the call didn't end after the last chunk")
	}
	return nil
}

func (r sender) send(ctx context.Context, stream snakepitv1.Memory_PutClient, base hash, progress func()) error {
	if err := r.sendManifest(stream, base, progress); err != nil {
		return err
	}
	response, err := stream.Recv()
	if err != nil {
		return err
	}
	progress()
	if len(response.GetWanted()) != len(r.m.chunks) {
		return errdefs.New(errdefs.Protocol, "the answer is about %d chunks, and the checkpoint has %d", len(response.GetWanted()), len(r.m.chunks))
	}
	return r.each(ctx, r.m.marked(response.GetWanted()), func(data []byte) error {
		defer progress()
		return stream.Send(&snakepitv1.MemoryPutRequest{Data: data})
	})
}

func (r sender) sendManifest(stream snakepitv1.Memory_PutClient, base hash, progress func()) error {
	request := &snakepitv1.MemoryPutRequest{Manifest: r.m.hash[:], Base: base[:], ManifestSize: uint32(len(r.m.encoded))} //nolint:gosec // it's at most maxManifest
	for piece := range slices.Chunk(r.m.encoded, pieceSize) {
		request.Data = piece
		if err := stream.Send(request); err != nil {
			return err
		}
		progress()
		request = &snakepitv1.MemoryPutRequest{}
	}
	return nil
}

func hasNode(nodes []Member, id string) bool {
	return slices.ContainsFunc(nodes, func(m Member) bool { return m.ID == id })
}

func idsOf(nodes []Member) (ids []string) {
	for _, m := range nodes {
		ids = append(ids, m.ID)
	}
	return ids
}
