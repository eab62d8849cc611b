package mux

import (
	"bytes"
	"io"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// TicketSize is the length of a ticket in bytes.
	TicketSize = 16
	// maxSkipped bounds the HTTP/2 frames that a host writes before it has read the ticket.
	maxSkipped = 1 << 10
)

// Magic is the eight bytes that name a connection's protocol.
type Magic string

// With returns the preface that has a ticket.
func (m Magic) With(ticket []byte) []byte { return append([]byte(m), ticket...) }

// TicketOf returns the ticket in the first bytes of a connection, or nil if they are another protocol's.
func (m Magic) TicketOf(first []byte) []byte {
	if ticket, ok := bytes.CutPrefix(first, []byte(m)); ok && len(ticket) == TicketSize {
		return ticket
	}
	return nil
}

// Await reads up to the end of the host's preface, and no further.
func (m Magic) Await(from io.Reader, ticket []byte) error {
	want := m.With(ticket)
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
