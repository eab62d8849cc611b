package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/snakepit-go/snakepit/proto/values"
)

// server starts the given kind of server from servers.py on a new Unix socket, and returns the socket's path.
func (s *systems) server(ctx context.Context, kind string) (string, error) {
	socket := filepath.Join(s.dir, fmt.Sprint(kind, len(s.closers)))
	_, err := s.process(ctx, s.python, folder+"servers.py", kind, socket)
	return socket, err
}

// grpcServer starts a Python gRPC server for the named system, and returns the address to dial.
func (s *systems) grpcServer(ctx context.Context, name string) (string, error) {
	if name != grpcOverTCP {
		socket, err := s.server(ctx, "grpc")
		return "unix:" + socket, err
	}
	p, err := s.process(ctx, s.python, folder+"servers.py", "grpc", anyPort)
	if err != nil {
		return "", err
	}
	return "127.0.0.1:" + p.ready, nil
}

// dialGRPC starts a Python gRPC server for the named system, and connects to it.
func (s *systems) dialGRPC(ctx context.Context, name string) (*grpc.ClientConn, error) {
	target, err := s.grpcServer(ctx, name)
	if err != nil {
		return nil, err
	}
	conn, err := grpc.NewClient(target, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30)))
	if err == nil {
		s.closers = append(s.closers, conn.Close)
	}
	return conn, err
}

// pipeline lets several callers share one connection whose answers arrive in the order of the requests. A caller sends its
// request without waiting for the answers to earlier requests.
type pipeline struct {
	send    func([]byte) error
	receive func() ([]byte, error)

	sending sync.Mutex
	last    chan struct{} // closed when the latest request has its answer
}

func (p *pipeline) call(request []byte) ([]byte, error) {
	own := make(chan struct{})
	defer close(own)
	p.sending.Lock()
	before, err := p.last, p.send(request)
	p.last = own
	p.sending.Unlock()
	if before != nil {
		<-before
	}
	if err != nil {
		return nil, err
	}
	return p.receive()
}

func (s *systems) startFramed(ctx context.Context) (system, error) {
	var pipelines [workers]*pipeline
	for i := range pipelines {
		socket, err := s.server(ctx, "framed")
		if err != nil {
			return nil, err
		}
		conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
		if err != nil {
			return nil, err
		}
		s.closers, pipelines[i] = append(s.closers, conn.Close), framesOn(conn)
	}
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		data := w.data()
		return timed(ctx, w, d, func(_ context.Context, caller int) (int, error) {
			request, _ := values.Encode(arguments{data}) // encoding bytes can't fail
			answer, err := pipelines[caller%workers].call(request)
			var got []byte
			err = errors.Join(err, values.DecodeOwned(answer, &got))
			return len(got), err
		})
	}, nil
}

func framesOn(conn net.Conn) *pipeline {
	in := bufio.NewReader(conn)
	return &pipeline{
		send: func(request []byte) error {
			_, err := (&net.Buffers{binary.BigEndian.AppendUint32(nil, uint32(len(request))), request}).WriteTo(conn) //nolint:gosec // at most 16 MiB
			return err
		},
		receive: func() ([]byte, error) {
			var size uint32
			if err := binary.Read(in, binary.BigEndian, &size); err != nil {
				return nil, err
			}
			answer := make([]byte, size)
			_, err := io.ReadFull(in, answer)
			return answer, err
		},
	}
}

func (s *systems) startGRPC(ctx context.Context, name string) (system, error) {
	var conns [workers]*grpc.ClientConn
	for i := range conns {
		conn, err := s.dialGRPC(ctx, name)
		if err != nil {
			return nil, err
		}
		conns[i] = conn
	}
	if name == grpcBidi {
		return overStreams(conns), nil
	}
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		data := w.data()
		return timed(ctx, w, d, func(ctx context.Context, caller int) (int, error) {
			var got wrapperspb.BytesValue
			err := conns[caller%workers].Invoke(ctx, "/Echo/Unary", wrapperspb.Bytes(data), &got)
			return len(got.GetValue()), err
		})
	}, nil
}

// overStreams returns a system that sends its calls over one bidirectional gRPC stream to each server.
func overStreams(conns [workers]*grpc.ClientConn) system {
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var pipelines [workers]*pipeline
		for i, conn := range conns {
			stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, fmt.Sprint("/Echo/Times", max(w.chunks, 1)))
			if err != nil {
				return figures{}, err
			}
			pipelines[i] = messagesOn(stream, max(w.chunks, 1))
		}
		data := w.data()
		return timed(ctx, w, d, func(_ context.Context, caller int) (int, error) {
			got, err := pipelines[caller%workers].call(data)
			return len(got), err
		})
	}
}

func messagesOn(stream grpc.ClientStream, answers int) *pipeline {
	return &pipeline{
		send: func(request []byte) error { return stream.SendMsg(wrapperspb.Bytes(request)) },
		receive: func() (all []byte, _ error) {
			for range answers {
				var got wrapperspb.BytesValue
				if err := stream.RecvMsg(&got); err != nil {
					return nil, err
				}
				all = append(all, got.GetValue()...)
			}
			return all, nil
		},
	}
}
