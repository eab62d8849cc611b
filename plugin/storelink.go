package plugin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/sockets"
)

const (
	// storeLinkSocket is beside the other sockets of a confined worker.
	storeLinkSocket = "store"
	// ticketSize is that of the store's tickets (proto/MEMORY.md).
	ticketSize = 16
)

// storeLink connects a worker that may not call connect to the store of checkpoints. The worker writes a ticket,
// and gets the ticket back with a connection. The host shows the ticket itself, so a worker can't occupy the
// store with connections that stay silent.
type storeLink struct {
	worker net.Conn
	store  string // the path of its socket
}

func dialStoreLink(ctx context.Context, p *process) (*storeLink, error) {
	address := &net.UnixAddr{Net: "unix", Name: filepath.Join(p.socketFolder(), storeLinkSocket)}
	conn, err := (&net.Dialer{}).DialUnix(ctx, address.Net, nil, address)
	if err != nil {
		return nil, fmt.Errorf("link the worker to the store of checkpoints: %w", err)
	}
	if err := verifyListener(conn, p.identity().PID); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return &storeLink{worker: conn, store: p.l.cfg.StoreSocket}, nil
}

// run answers one request at a time, until ctx or the worker's side ends.
func (l *storeLink) run(ctx context.Context) {
	closeLink := func() { _ = l.worker.Close() } // the pending read or write reports it
	defer closeLink()
	defer context.AfterFunc(ctx, closeLink)()
	ticket := make([]byte, ticketSize)
	for {
		if _, err := io.ReadFull(l.worker, ticket); err != nil {
			return
		}
		if err := l.answer(ctx, ticket); err != nil {
			return
		}
	}
}

func (l *storeLink) answer(ctx context.Context, ticket []byte) error {
	file, err := l.connect(ctx, ticket)
	if err != nil {
		return sockets.WriteWithFiles(l.worker, ticket, nil) // the worker's checkpoint fails, and says so
	}
	defer func() { _ = file.Close() }() // the worker has its own descriptor
	return sockets.WriteWithFiles(l.worker, ticket, []*os.File{file})
}

func (l *storeLink) connect(ctx context.Context, ticket []byte) (*os.File, error) {
	conn, err := (&net.Dialer{}).DialUnix(ctx, "unix", nil, &net.UnixAddr{Net: "unix", Name: l.store})
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }() // File has made a copy
	if _, err := conn.Write(ticket); err != nil {
		return nil, err
	}
	return conn.File()
}
