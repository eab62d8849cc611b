package memorystore

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// maxReaders bounds the connections that read a checkpoint, or wait for their turn.
const maxReaders = 1024

// Offer implements [checkpoint.Store].
func (s *Store) Offer(of checkpoint.Row) (checkpoint.Ticket, error) {
	if err := s.socket.listen(); err != nil {
		return checkpoint.Ticket{}, err
	}
	var isUnreadable atomic.Bool
	secret := s.tickets.offer(of.Session, func(ctx context.Context, conn net.Conn) {
		defer conn.Close() //nolint:errcheck // the worker knows whether it has all chunks
		defer closeWith(ctx, conn)()
		if err := s.serveRead(ctx, wire{conn}, of); err != nil {
			isUnreadable.Store(true)
			_ = wire{conn}.writeError(err.Error()) // the worker fails without the text too
		}
	})
	return checkpoint.Ticket{Socket: s.cfg.Socket, Secret: secret, IsUnreadable: isUnreadable.Load}, nil
}

// serveRead sends a row's checkpoint to a worker. It fails only for a reason that the worker is to be told.
func (s *Store) serveRead(ctx context.Context, w wire, of checkpoint.Row) error {
	if !s.readers.enter(of.Session) {
		return errors.New("too many reads of checkpoints are under way; call again")
	}
	defer s.readers.leave(of.Session)
	if s.reads.take(ctx) != nil {
		return nil // The connection closes with ctx.
	}
	defer s.reads.release()
	err := s.send(ctx, w, of)
	if err == nil || errors.Is(err, errConnection) || ctx.Err() != nil {
		return nil
	}
	s.log.Error("the memory of a session can't be read", "session", of.Session, "error", err)
	return err
}

func (s *Store) send(ctx context.Context, w wire, of checkpoint.Row) error {
	if of.Patch != "" {
		p, err := s.openPatched(ctx, of)
		if err != nil {
			return err
		}
		defer p.close()
		return p.sendTo(ctx, w)
	}
	r, err := s.openReader(ctx, of.Manifest, of.Nodes)
	if err != nil {
		return err
	}
	defer r.close()
	if err := w.writeManifest(r.m); err != nil {
		return err
	}
	return r.each(ctx, r.m.chunks, w.writeChunk)
}

// readerCount bounds the connections for reading. A worker can ask for any number of tickets, so each
// session has a bound too.
type readerCount struct {
	mu        sync.Mutex // guards all below
	total     int
	bySession map[driver.SessionID]int
}

func (c *readerCount) enter(session driver.SessionID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.total == maxReaders || c.bySession[session] == offersPerSession {
		return false
	}
	c.total++
	c.bySession[session]++
	return true
}

func (c *readerCount) leave(session driver.SessionID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total--
	c.bySession[session]--
	if c.bySession[session] == 0 {
		delete(c.bySession, session)
	}
}
