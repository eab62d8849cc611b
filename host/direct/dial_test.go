//go:build unix

package direct_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/snakepit-go/snakepit/host/direct"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// prefaceSize is that of HTTP/2, by which a host tells the two kinds of connection apart.
const prefaceSize = 24

func ticket(b byte) []byte { return bytes.Repeat([]byte{b}, direct.TicketSize) }

// listen serves each connection to a new socket, once it has read the ticket.
func listen(t *testing.T, serve func(socket net.Conn, ticket []byte)) (path string) {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sp-") //nolint:usetesting // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	path = filepath.Join(dir, "socket")
	listener, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	t.Cleanup(func() { _ = listener.Close() })
	serving.Go(func() {
		for {
			socket, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() {
				defer socket.Close()
				preface := make([]byte, prefaceSize)
				if _, err := io.ReadFull(socket, preface); err == nil {
					serve(socket, direct.TicketOf(preface))
				}
			})
		}
	})
	return path
}

func echo(socket net.Conn, ticket []byte) {
	conn, err := direct.Accept(socket, ticket)
	for err == nil {
		var message []byte
		if message, err = conn.Receive(8 << 20); err == nil {
			err = conn.SendEncoded(message)
		}
	}
}

func dial(t *testing.T, path string, ticket []byte) *direct.Conn {
	t.Helper()
	conn, err := direct.Dial(t.Context(), path, ticket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func TestConnectionsBesideEachOtherCarryMessagesOfEverySize(t *testing.T) {
	t.Parallel()
	path := listen(t, echo)
	var clients sync.WaitGroup
	defer clients.Wait()
	for client := range byte(4) {
		conn := dial(t, path, ticket(client))
		clients.Go(func() {
			// Around the connection's buffer, and beyond the socket's.
			for _, size := range []int{0, 1, 32<<10 - 5, 32<<10 - 4, 32<<10 - 3, direct.MaxCall, 1 << 20, 2} {
				sent, got := wrapperspb.Bytes(bytes.Repeat([]byte{client}, size)), &wrapperspb.BytesValue{}
				sendErr := conn.Send(sent)
				message, err := conn.Receive(8 << 20)
				if err := errors.Join(sendErr, err, proto.Unmarshal(message, got)); err != nil || !bytes.Equal(got.GetValue(), sent.GetValue()) {
					t.Errorf("client %d got %d of %d bytes: %v", client, len(got.GetValue()), size, err)
					return
				}
			}
		})
	}
}

func TestMessageAtTheLimitIsTakenAndALongerOneRefused(t *testing.T) {
	t.Parallel()
	conn := dial(t, listen(t, echo), ticket(1))
	if err := errors.Join(conn.SendEncoded(make([]byte, 100)), conn.SendEncoded(make([]byte, 101))); err != nil {
		t.Fatal(err)
	}
	if message, err := conn.Receive(100); err != nil || len(message) != 100 {
		t.Errorf("got %d bytes, %v", len(message), err)
	}
	if _, err := conn.Receive(100); errdefs.ReasonOf(err) != errdefs.Protocol {
		t.Errorf("got %v", err)
	}
}

func TestDialSkipsTheFramesThatAHostWritesFirst(t *testing.T) {
	t.Parallel()
	conn := dial(t, listen(t, func(socket net.Conn, ticket []byte) {
		_, _ = socket.Write([]byte("\x00\x00\x00\x04\x00\x00\x00\x00\x00SNAKE"))
		echo(socket, ticket)
	}), ticket(1))
	sendErr := conn.SendEncoded([]byte("hello"))
	if message, err := conn.Receive(100); sendErr != nil || err != nil || string(message) != "hello" {
		t.Errorf("got %q, %v, %v", message, sendErr, err)
	}
}

func TestDialFailsUnlessTheHostAnswersItsOwnTicket(t *testing.T) {
	t.Parallel()
	for what, c := range map[string]struct {
		answer string
		want   func(error) bool
	}{
		"nothing":        {"", func(err error) bool { return errors.Is(err, io.EOF) }},
		"another ticket": {"SNAKEPIT" + string(ticket(2)), func(err error) bool { return errors.Is(err, io.EOF) }},
		"endless frames": {strings.Repeat("x", 2<<10), func(err error) bool { return errdefs.ReasonOf(err) == errdefs.Protocol }},
	} {
		path := listen(t, func(socket net.Conn, _ []byte) { _, _ = io.WriteString(socket, c.answer) })
		conn, err := direct.Dial(t.Context(), path, ticket(1))
		if err == nil {
			_ = conn.Close()
		}
		if !c.want(err) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestDialOfASilentHostEndsWithItsContextAndClosesTheSocket(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancelCause(t.Context())
	cause, closed := errors.New("enough"), make(chan struct{})
	path := listen(t, func(socket net.Conn, _ []byte) {
		cancel(cause)
		_, _ = io.Copy(io.Discard, socket)
		close(closed)
	})
	if _, err := direct.Dial(ctx, path, ticket(1)); !errors.Is(err, cause) {
		t.Errorf("got %v", err)
	}
	<-closed
}

func TestConnectionOutlivesTheContextOfItsDial(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	conn, err := direct.Dial(ctx, listen(t, echo), ticket(1))
	cancel()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	sendErr := conn.SendEncoded([]byte("hello"))
	if _, err := conn.Receive(100); sendErr != nil || err != nil {
		t.Errorf("got %v and %v", sendErr, err)
	}
}

func TestCloseFromAnotherGoroutineEndsAReceive(t *testing.T) {
	t.Parallel()
	conn := dial(t, listen(t, echo), ticket(1))
	var closing sync.WaitGroup
	defer closing.Wait()
	closing.Go(func() { _ = conn.Close() })
	if _, err := conn.Receive(100); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v", err)
	}
}

func TestOtherPrefacesHaveNoTicket(t *testing.T) {
	t.Parallel()
	for _, preface := range []string{"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "SNAKEPIT", "SNAKEPIT" + string(ticket(1)) + "x", ""} {
		if got := direct.TicketOf([]byte(preface)); got != nil {
			t.Errorf("%q has %q", preface, got)
		}
	}
}

func TestOnlyAUnixSocketIsAccepted(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	defer near.Close()
	defer far.Close()
	if _, err := direct.Accept(near, ticket(1)); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("got %v", err)
	}
}
