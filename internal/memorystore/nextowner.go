package memorystore

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// CheckRoom implements [checkpoint.Store].
func (s *Store) CheckRoom(ctx context.Context, of checkpoint.Row, node string) error {
	ctx, cancel := context.WithTimeout(ctx, checkWait)
	defer cancel()
	return s.askNextOwner(ctx, of, node, (*reader).beginPut)
}

// Send implements [checkpoint.Store].
func (s *Store) Send(ctx context.Context, of checkpoint.Row, node string) error {
	return s.askNextOwner(ctx, of, node, (*reader).putForNextOwner)
}

// askNextOwner makes a request about a row's checkpoint to the node that the session is to move to.
func (s *Store) askNextOwner(ctx context.Context, of checkpoint.Row, node string, ask func(*reader, context.Context, call) error) error {
	if err := s.copiesOut.take(ctx); err != nil {
		return err
	}
	defer s.copiesOut.release()
	r, err := s.openReader(ctx, of.Manifest, of.Nodes)
	if err != nil {
		return err
	}
	defer r.close()
	return s.askNode(ctx, node, func(ctx context.Context, c call) error { return ask(r, ctx, c) })
}

// askNode asks one node to take a checkpoint. Its error names that node.
func (s *Store) askNode(ctx context.Context, node string, ask func(context.Context, call) error) error {
	if s.peers == nil {
		return errDown()
	}
	_, others, _ := s.peers.members()
	target := slices.DeleteFunc(others, func(m Member) bool { return m.ID != node })
	if len(target) == 0 {
		return errDown()
	}
	_, answered, failed := firstAnswer(ctx, s.peers, target, func(ctx context.Context, c call) (struct{}, error) {
		return struct{}{}, ask(ctx, c)
	})
	switch {
	case answered != "":
		return nil
	case len(failed) == 0: // ctx had ended before the node was asked
		return errdefs.Ended(ctx, "before the checkpoint was sent to another node")
	}
	cause := errdefs.Of(failed[0].err)
	e := errdefs.New(cause.Reason, "node %s doesn't take the session's memory: %s", cmp.Or(target[0].Name, node), cause.Message)
	e.Hint = cause.Hint
	return e
}

// beginPut returns when a node has admitted the checkpoint. The end of ctx then withdraws it.
func (r *reader) beginPut(ctx context.Context, c call) error {
	stream, err := c.Put(ctx)
	if err != nil {
		return err
	}
	err = sender{m: r.m}.sendManifest(stream, r.m.hash, c.progress)
	if err != nil && !errors.Is(err, io.EOF) { // After io.EOF the node has ended the call, and Recv says why.
		return err
	}
	_, err = stream.Recv()
	return err
}

// putForNextOwner names the checkpoint as its own base, since it's the session's last one.
func (r *reader) putForNextOwner(ctx context.Context, c call) error { return r.put(ctx, c, r.m.hash) }
