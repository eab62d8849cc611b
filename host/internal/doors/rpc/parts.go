package rpc

import "github.com/snakepit-go/snakepit/proto/errdefs"

// maxPart is the largest part of a payload in one message between nodes. A larger
// message would delay the renewal of a lease, or a cancel, on the same connection.
const maxPart = 1 << 20

// The values for the parameter more of split's function.
const (
	moreFollow = true
	lastPart   = false
)

// split sends a payload in parts, at least one. more is true for all but the last.
func split(payload []byte, send func(part []byte, more bool) error) error {
	for len(payload) > maxPart {
		if err := send(payload[:maxPart:maxPart], moreFollow); err != nil {
			return err
		}
		payload = payload[maxPart:]
	}
	return send(payload, lastPart)
}

// part is a message with a part of a payload.
type part interface {
	GetPayload() []byte
	GetMore() bool
}

// join puts a payload together again. first has its first part, and next gives the
// messages with the others.
func join[M part](first M, next func() (M, error)) ([]byte, error) {
	payload := first.GetPayload()
	for p := first; p.GetMore(); {
		var err error
		if p, err = next(); err != nil {
			return nil, err
		}
		if len(payload)+len(p.GetPayload()) > maxPayload {
			return nil, errdefs.New(errdefs.PayloadTooLarge, "a payload of more than %d bytes", maxPayload)
		}
		payload = append(payload, p.GetPayload()...)
	}
	return payload, nil
}

// recvWhole receives a message and its whole payload.
func recvWhole[M part](next func() (M, error)) (first M, payload []byte, err error) {
	if first, err = next(); err != nil {
		return first, nil, err
	}
	payload, err = join(first, next)
	return first, payload, err
}
