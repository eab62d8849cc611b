package mux

import (
	"encoding/binary"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Method is the gRPC method whose messages a stream carries.
type Method byte

// The methods.
const (
	HostCall Method = 1 + iota
	HostStream
	PeerOpen
)

// kind is the kind of a frame.
type kind byte

const (
	kindOpen      kind = 1 + iota // a method and a timeout
	kindMessage                   // a whole message
	kindBegin                     // the size of a message whose pieces follow
	kindPiece                     // the next bytes of that message
	kindLoan                      // the offset and the size of a message in the sender's arena
	kindHalfClose                 // no further message follows from the caller
	kindCancel                    // the caller has left
	kindCredit                    // how many more bytes the receiver takes
	kindHeader                    // a name, a zero byte and a value
	kindEnd                       // a google.rpc.Status; empty: success
	kindRelease                   // the offset of a loan that was read
	kindShare                     // the client has mapped the arenas
	kindLeave                     // the caller of a standalone mux is to open no more streams
	kindAlive                     // the host of a standalone mux is there
)

// Sizes, in bytes.
const (
	frameHead = 13 // a frame's length, kind and stream
	number    = 8
	headSize  = 4 // stands before a message's head
	// maxPiece is the largest body of a frame, except for an end.
	maxPiece   = 64 << 10
	maxEnd     = errdefs.MaxHeaderList
	maxPayload = 256 << 20
	maxMessage = maxPayload + 1<<20 // has room for a message's head
	// window is how much a stream may send ahead of its reader. A message may overdraw it.
	window = 1 << 20
	// messageCost is the memory that a queued message takes beside its bytes.
	messageCost = 64
)

// appendFrame adds the head of a frame whose body has size bytes.
func appendFrame(out []byte, k kind, stream uint64, size int) []byte {
	out = binary.BigEndian.AppendUint32(out, uint32(size)) //nolint:gosec // at most maxEnd
	return binary.BigEndian.AppendUint64(append(out, byte(k)), stream)
}

// appendNumbers adds a frame whose body is numbers.
func appendNumbers(out []byte, k kind, stream uint64, numbers ...int) []byte {
	out = appendFrame(out, k, stream, number*len(numbers))
	for _, n := range numbers {
		out = binary.BigEndian.AppendUint64(out, uint64(n)) //nolint:gosec // not negative
	}
	return out
}

// broken is the error of a mux whose peer has broken a rule.
func broken(format string, args ...any) error {
	return fmt.Errorf("the other side has sent "+format, args...)
}

// payloadOf returns the field of m that holds its payload; nil: it has none. A payload travels behind
// the rest of its message, so that protobuf doesn't copy it.
func payloadOf(m any) *[]byte {
	switch m := m.(type) {
	case *snakepitv1.HostCallRequest:
		return &m.Payload
	case *snakepitv1.HostCallResponse:
		return &m.Payload
	case *snakepitv1.HostStreamRequest:
		return payloadOf(m.GetKind())
	case *snakepitv1.HostStreamRequest_Open:
		return &m.Open.Payload
	case *snakepitv1.HostStreamRequest_Chunk:
		return &m.Chunk
	case *snakepitv1.HostStreamResponse:
		return payloadOf(m.GetKind())
	case *snakepitv1.HostStreamResponse_Chunk:
		return &m.Chunk
	case *snakepitv1.HostStreamResponse_Result:
		return &m.Result
	case *snakepitv1.PeerOpenRequest:
		return &m.Payload
	case *snakepitv1.PeerOpenResponse:
		return &m.Payload
	}
	return nil
}

// encodeHead appends the beginning of a message to out, and returns the payload that follows it.
func encodeHead(out []byte, m any) (head, payload []byte, err error) {
	if field := payloadOf(m); field != nil {
		payload, *field = *field, nil
		defer func() { *field = payload }()
	}
	message, _ := m.(proto.Message)
	head, err = proto.MarshalOptions{}.MarshalAppend(append(out, 0, 0, 0, 0), message)
	if err != nil {
		return nil, payload, status.Errorf(codes.Internal, "a message can't be encoded: %v", err)
	}
	binary.BigEndian.PutUint32(head, uint32(len(head)-headSize)) //nolint:gosec // protobuf ends at 2 GiB
	return head, payload, nil
}

// decode fills an empty m, whose payload is then a part of body.
func decode(body []byte, m any) error {
	if len(body) < headSize || int64(binary.BigEndian.Uint32(body)) > int64(len(body)-headSize) {
		return errdefs.ToStatus(errdefs.New(errdefs.Protocol, "a message that is shorter than its head"))
	}
	end := headSize + int(binary.BigEndian.Uint32(body))
	message, _ := m.(proto.Message)
	if err := proto.Unmarshal(body[headSize:end], message); err != nil {
		return errdefs.ToStatus(errdefs.Wrap(errdefs.Protocol, err, "a message that can't be decoded"))
	}
	if field := payloadOf(m); field != nil && end < len(body) {
		*field = body[end:]
	}
	return nil
}
