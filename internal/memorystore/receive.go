package memorystore

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// settleWait is how long the worker's answer and its connection may lag behind each other.
const settleWait = 10 * time.Second

// Prepare implements [checkpoint.Store].
func (s *Store) Prepare() {
	if s.open() == nil {
		_ = s.socket.listen() // Receive tries again.
	}
}

// Receive implements [checkpoint.Store].
func (s *Store) Receive(ctx context.Context, u checkpoint.Upload) (checkpoint.Stored, error) {
	if err := s.openToWrite(); err != nil && u.To == "" {
		return checkpoint.Stored{}, err
	}
	if err := s.socket.listen(); err != nil {
		return checkpoint.Stored{}, err
	}
	up := &upload{s: s, Upload: u, taken: func() {}}
	if u.Taken != nil {
		up.taken = sync.OnceFunc(u.Taken)
	}
	defer up.release()
	if err := up.exchange(ctx); err != nil {
		return checkpoint.Stored{}, err
	}
	up.taken()
	return up.commit()
}

// exchange asks the worker for the checkpoint, and reads it meanwhile. It returns when both have ended.
func (up *upload) exchange(ctx context.Context) error {
	asking, stopAsking := context.WithCancel(ctx)
	defer stopAsking()
	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	arrived := make(chan net.Conn)
	secret := up.s.tickets.issue(func(_ context.Context, conn net.Conn) {
		select {
		case arrived <- conn:
		case <-reading.Done():
			_ = conn.Close() // nothing was written
		}
	})
	defer up.s.tickets.redeem(secret)

	ticket := checkpoint.Ticket{Socket: up.s.cfg.Socket, Secret: secret}
	var askErr error
	answered := make(chan struct{})
	var asker sync.WaitGroup
	asker.Go(func() {
		defer close(answered)
		askErr = up.Ask(asking, ticket)
		if askErr != nil {
			stopReading()
		}
	})
	readErr := up.readFirst(reading, arrived, answered)
	if readErr != nil { // The worker finds its connection closed, and answers by itself unless it hangs.
		defer time.AfterFunc(settleWait, stopAsking).Stop()
	}
	asker.Wait()
	if ctx.Err() != nil {
		return errdefs.Ended(ctx, "while a checkpoint was written")
	}
	if asking.Err() != nil {
		askErr = nil // It only says that the request was cancelled here.
	}
	return causeOf(readErr, askErr)
}

// causeOf returns the error that has caused the other. A refusal of the store makes the worker fail,
// and a failure of the worker ends the connection.
func causeOf(readErr, askErr error) error {
	isBroken := errors.Is(readErr, errConnection) || errors.Is(readErr, context.Canceled)
	switch {
	case readErr != nil && !isBroken:
		return readErr
	case askErr != nil:
		return askErr
	case readErr != nil:
		return errdefs.Wrap(errdefs.Protocol, readErr, "the checkpoint is incomplete")
	}
	return nil
}

// readFirst reads the checkpoint from the connection that arrives.
func (up *upload) readFirst(ctx context.Context, arrived <-chan net.Conn, answered <-chan struct{}) error {
	var late <-chan time.Time
	for {
		select {
		case conn := <-arrived:
			defer conn.Close() //nolint:errcheck // the worker has read all that it needs
			defer closeWith(ctx, conn)()
			return up.read(ctx, wire{conn})
		case <-answered: // A checkpoint without chunks needs no reply, so the answer can overtake it.
			answered, late = nil, time.After(settleWait)
		case <-late:
			return errdefs.New(errdefs.Protocol, "the worker says that it has written a checkpoint, and hasn't connected")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
