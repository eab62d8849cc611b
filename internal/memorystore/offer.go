package memorystore

import (
	"context"
	"errors"
	"net"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// Offer implements [checkpoint.Store].
func (s *Store) Offer(of checkpoint.Row) (checkpoint.Ticket, error) {
	if err := s.socket.listen(); err != nil {
		return checkpoint.Ticket{}, err
	}
	secret := s.tickets.offer(of.Session, func(ctx context.Context, conn net.Conn) { s.serveRead(ctx, conn, of) })
	return checkpoint.Ticket{Socket: s.cfg.Socket, Secret: secret}, nil
}

// serveRead sends a row's checkpoint to a worker, or the reason why it can't.
func (s *Store) serveRead(ctx context.Context, conn net.Conn, of checkpoint.Row) {
	defer conn.Close() //nolint:errcheck // the worker knows whether it has all chunks
	defer closeWith(ctx, conn)()
	if s.reads.take(ctx) != nil {
		return
	}
	defer s.reads.release()
	w := wire{conn}
	r, err := s.openReader(ctx, of.Manifest, of.Nodes)
	if err == nil {
		defer r.close()
		err = r.sendTo(ctx, w)
	}
	if err == nil || errors.Is(err, errConnection) || ctx.Err() != nil {
		return
	}
	s.log.Error("the memory of a session can't be read", "session", of.Session, "error", err)
	_ = w.writeError(err.Error()) // a worker that doesn't get the text still lacks a chunk, and fails
}

func (r *reader) sendTo(ctx context.Context, w wire) error {
	if err := w.writeManifest(r.m); err != nil {
		return err
	}
	return r.each(ctx, r.m.chunks, w.writeChunk)
}
