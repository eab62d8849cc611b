package mux

import (
	"bytes"
	"io"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// magic begins with the same letter as HTTP/2's preface, by which a node's port knows the connections of clients.
	magic = "PITMUX/1"
	// TicketSize is the length of a ticket in bytes.
	TicketSize = 16
	// maxSkipped bounds the HTTP/2 frames that a host writes before it has read the ticket.
	maxSkipped = 1 << 10
)

// preface returns the first bytes of a connection that shows a ticket.
func preface(ticket []byte) []byte { return append([]byte(magic), ticket...) }

// TicketOf returns the ticket in the first bytes of a connection, or nil if it isn't a mux's.
func TicketOf(first []byte) []byte {
	if ticket, ok := bytes.CutPrefix(first, []byte(magic)); ok && len(ticket) == TicketSize {
		return ticket
	}
	return nil
}

// awaitPreface reads up to the end of the host's preface, and no further.
func awaitPreface(from io.Reader, ticket []byte) error {
	want := preface(ticket)
	seen := make([]byte, maxSkipped)
	for n := range seen {
		if _, err := io.ReadFull(from, seen[n:n+1]); err != nil {
			return err
		}
		if bytes.HasSuffix(seen[:n+1], want) {
			return nil
		}
	}
	return errdefs.New(errdefs.Protocol, "the host doesn't answer the ticket")
}
