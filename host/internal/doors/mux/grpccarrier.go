package mux

import "slices"

// grpcCarrier carries frames in the messages of a gRPC stream.
type grpcCarrier struct {
	recv      func() ([]byte, error)
	send      func([]byte) error
	closeSend func() error
	unread    []byte
}

func (g *grpcCarrier) Read(into []byte) (n int, err error) {
	for len(g.unread) == 0 && err == nil {
		g.unread, err = g.recv()
	}
	n = copy(into, g.unread)
	g.unread = g.unread[n:]
	if len(g.unread) == 0 { // lets go of the message
		g.unread = nil
	}
	return n, err
}

func (g *grpcCarrier) Write(frames []byte) (int, error) {
	for part := range slices.Chunk(frames, 2*roomForPieces) {
		if err := g.send(part); err != nil {
			return 0, err
		}
	}
	return len(frames), nil
}

func (g *grpcCarrier) CloseWrite() error { return g.closeSend() }
