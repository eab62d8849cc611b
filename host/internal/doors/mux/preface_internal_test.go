package mux

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestClientTakesOnlyItsOwnTicketAfterAFewFrames(t *testing.T) {
	t.Parallel()
	own, other := bytes.Repeat([]byte{1}, TicketSize), bytes.Repeat([]byte{2}, TicketSize)
	await := func(answer string) error { return awaitPreface(strings.NewReader(answer), own) }
	if err := await("\x00\x00\x00\x04PIT" + string(preface(own))); err != nil {
		t.Errorf("after frames: %v", err)
	}
	if err := await(string(preface(other))); !errors.Is(err, io.EOF) {
		t.Errorf("another ticket: %v", err)
	}
	if err := await(strings.Repeat("x", 2*maxSkipped)); errdefs.ReasonOf(err) != errdefs.Protocol {
		t.Errorf("endless frames: %v", err)
	}
}

func TestOtherPrefacesHaveNoTicket(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", magic, magic + strings.Repeat("x", TicketSize+1), ""} {
		if got := TicketOf([]byte(first)); got != nil {
			t.Errorf("%q has %q", first, got)
		}
	}
}
