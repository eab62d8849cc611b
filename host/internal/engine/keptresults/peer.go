package keptresults

import (
	"context"
	"errors"
	"io"
	"slices"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Send gives all results to another node, and blocks until that node has them.
func (s *Store) Send(ctx context.Context, to snakepitv1.ResultsClient) error {
	return send(ctx, to, s.Export)
}

func send(ctx context.Context, to snakepitv1.ResultsClient, list func(io.Writer) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := to.Take(ctx)
	if err != nil {
		return err
	}
	if err := list(streamWriter{stream}); err != nil && !errors.Is(err, io.EOF) { // EOF: the answer says why
		return err
	}
	_, err = stream.CloseAndRecv()
	return err
}

// Receive adds what another node sends.
func (s *Store) Receive(stream snakepitv1.Results_TakeServer) error {
	if err := s.Import(&streamReader{stream: stream}); err != nil {
		return err
	}
	return stream.SendAndClose(&snakepitv1.ResultsTakeResponse{})
}

type streamWriter struct{ stream snakepitv1.Results_TakeClient }

func (w streamWriter) Write(p []byte) (n int, err error) {
	for piece := range slices.Chunk(p, bufferSize) {
		if err := w.stream.Send(&snakepitv1.ResultsTakeRequest{Data: piece}); err != nil {
			return n, err
		}
		n += len(piece)
	}
	return n, nil
}

type streamReader struct {
	stream snakepitv1.Results_TakeServer
	rest   []byte
}

func (r *streamReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		piece, err := r.stream.Recv()
		if err != nil {
			return 0, err
		}
		r.rest = piece.GetData()
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
