package memorystore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// fetchManifest gets the reader's manifest from another node.
func (r *reader) fetchManifest(ctx context.Context, h hash, localErr error) (err error) {
	r.m, err = fetch(ctx, r, "manifest "+h.String(), localErr, func(ctx context.Context, c call) (*manifest, error) {
		var encoded []byte
		for len(encoded) <= maxManifest {
			offset := uint32(len(encoded)) //nolint:gosec // it's at most maxManifest
			piece, err := c.ReadManifest(ctx, &snakepitv1.MemoryReadManifestRequest{Manifest: h[:], Offset: offset})
			if err != nil {
				return nil, err
			}
			c.progress()
			encoded = append(encoded, piece.GetData()...)
			if len(piece.GetData()) < pieceSize {
				break
			}
		}
		return decodeFromNode(h, encoded)
	})
	return err
}

// decodeFromNode is decodeManifest with errors that have reasons.
func decodeFromNode(h hash, encoded []byte) (*manifest, error) {
	m, err := decodeManifest(h, encoded)
	switch {
	case errors.Is(err, errNewerFormat):
		return nil, errdefs.Wrap(errdefs.VersionMismatch, err, "manifest %s", h)
	case err != nil:
		return nil, errdefs.New(errdefs.NotFound, "%v", err)
	}
	return m, nil
}

func (r *reader) fetchChunk(ctx context.Context, chunk ref, localErr error) ([]byte, error) {
	return fetch(ctx, r, "chunk "+chunk.hash.String(), localErr, func(ctx context.Context, c call) ([]byte, error) {
		response, err := c.ReadChunk(ctx, &snakepitv1.MemoryReadChunkRequest{Chunk: chunk.hash[:], Size: chunk.size})
		if err != nil {
			return nil, err
		}
		if !chunk.matches(response.GetData()) {
			return nil, errdefs.New(errdefs.NotFound, "%v", errDamaged)
		}
		return response.GetData(), nil
	})
}

// fetch gets a file, which this node couldn't read, from the first other node that has it.
func fetch[T any](ctx context.Context, r *reader, file string, localErr error, ask func(context.Context, call) (T, error)) (T, error) {
	var none T
	if r.s.peers == nil {
		return none, r.unreadable(file, localErr, nil)
	}
	sources, down := r.sources()
	found, node, failures := firstAnswer(ctx, r.s.peers, sources, ask)
	if node != "" {
		r.source.Store(&node)
		r.hasFetched.Store(true)
		return found, nil
	}
	if ctx.Err() != nil {
		return none, errdefs.Ended(ctx, "while a checkpoint was fetched")
	}
	return none, r.unreadable(file, localErr, append(failures, down...))
}

// sources lists the nodes to ask, best first, and the nodes that are down.
func (r *reader) sources() ([]Member, failures) {
	_, others, down := r.s.peers.members()
	last := r.source.Load()
	sortBy(others, func(m Member) []bool {
		return []bool{last != nil && *last == m.ID, r.s.peers.isHealthy(m), slices.Contains(r.nodes, m.ID)}
	})
	return others, down
}

// unreadable is the error for a file that no node has given.
func (r *reader) unreadable(file string, localErr error, tried failures) error {
	text := fmt.Sprintf("%s of the session's checkpoint can't be read: in %s, %s", file, r.s.cfg.Dir, whyUnreadable(localErr))
	if len(tried) > 0 {
		text += "; " + tried.String()
	}
	e := errdefs.New(errdefs.NotFound, "%s", text)
	e.Hint = "closing the session starts it anew, with an empty memory"
	if !isLost(localErr) || slices.ContainsFunc(tried, failure.mayPass) {
		e.Hint = "call again when that node or disk is back; otherwise, " + e.Hint
	}
	return e
}

func whyUnreadable(err error) string {
	if errors.Is(err, fs.ErrNotExist) {
		return "it's missing"
	}
	return err.Error()
}
