//go:build unix

package client

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/host/direct"
	"github.com/snakepit-go/snakepit/host/rpc"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// These tests make the requests of release e02d026's client, which has no mux.

// openStream opens a stream of calls, and returns its ticket.
func (c *localClient) openStream() (snakepitv1.Batch_CallsClient, []byte) {
	c.t.Helper()
	stream, err := snakepitv1.NewBatchClient(c.conn).Calls(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	first, err := stream.Recv()
	if err != nil {
		c.t.Fatal(err)
	}
	return stream, first.GetTicket()
}

func encodedCall(text string) []byte {
	call, _ := proto.Marshal(&snakepitv1.HostCallRequest{Invocation: &snakepitv1.Invocation{Tool: "echo"}, Payload: []byte(text)})
	return call
}

func TestSharedStreamAnswersEachCallAndPassesCancelsOn(t *testing.T) {
	c := newLocalClient(t, rpc.Config{})
	stream, _ := c.openStream()
	_ = stream.Send(&snakepitv1.CallsRequest{Calls: [][]byte{encodedCall("wait"), encodedCall("b")}})
	if m, err := stream.Recv(); m.GetCall() != 2 || string(m.GetPayload()) != "b" {
		t.Errorf("%v, %v", m, err)
	}
	<-c.began
	_ = stream.Send(&snakepitv1.CallsRequest{Cancels: []uint64{1}})
	if m, err := stream.Recv(); m.GetCall() != 1 || m.GetError().GetReason() != string(errdefs.Cancelled) {
		t.Errorf("%v, %v", m, err)
	}
}

func TestHostEndsAStreamWithTooManyCalls(t *testing.T) {
	c := newLocalClient(t, rpc.Config{})
	c.began, c.stopped = make(chan struct{}, 2000), make(chan struct{}, 2000)
	stream, _ := c.openStream()
	err := stream.Send(&snakepitv1.CallsRequest{Calls: slices.Repeat([][]byte{encodedCall("wait")}, 1025)})
	for err == nil {
		_, err = stream.Recv()
	}
	if errdefs.ReasonOf(err) != errdefs.Protocol {
		t.Error(err)
	}
}

func TestDirectConnectionAnswersAndItsStreamCancels(t *testing.T) {
	c := newLocalClient(t, rpc.Config{})
	stream, ticket := c.openStream()
	conn, err := direct.Dial(t.Context(), c.address, ticket)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SendEncoded(encodedCall("a"))
	var m snakepitv1.CallsResponse
	if encoded, err := conn.Receive(maxMessage); proto.Unmarshal(encoded, &m) != nil || string(m.GetPayload()) != "a" {
		t.Errorf("%v, %v", &m, err)
	}
	_ = conn.SendEncoded(encodedCall("wait"))
	<-c.began
	_ = stream.Send(&snakepitv1.CallsRequest{Cancels: []uint64{direct.CallNumber}})
	<-c.stopped
}

func TestTicketAdmitsOneConnectionWhileItsStreamLasts(t *testing.T) {
	c := newLocalClient(t, rpc.Config{})
	dial := func(ticket []byte) (*direct.Conn, error) { return direct.Dial(t.Context(), c.address, ticket) }
	if _, err := dial(make([]byte, direct.TicketSize)); err == nil {
		t.Error("an unknown ticket is taken")
	}
	stream, ticket := c.openStream()
	conn, err := dial(ticket)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := dial(ticket); err == nil {
		t.Error("a ticket is taken twice")
	}
	_ = stream.CloseSend()
	if _, err := conn.Receive(1); err == nil {
		t.Error("the connection outlasts its stream")
	}
	stream, ticket = c.openStream()
	_ = stream.CloseSend()
	_, _ = stream.Recv()
	if _, err := dial(ticket); err == nil {
		t.Error("a ticket outlasts its stream")
	}
}

func TestHostEndsADirectConnectionWithTooLargeACall(t *testing.T) {
	c := newLocalClient(t, rpc.Config{})
	_, ticket := c.openStream()
	conn, err := direct.Dial(t.Context(), c.address, ticket)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SendEncoded(make([]byte, direct.MaxCall+1))
	if _, err := conn.Receive(maxMessage); err == nil {
		t.Error("it answers")
	}
}

func TestHostWithFewDescriptorsGivesNoTicket(t *testing.T) {
	c := newLocalClient(t, rpc.Config{MaxClients: func() int { return 3 }})
	if _, ticket := c.openStream(); len(ticket) > 0 {
		t.Error("it gives one")
	}
}
