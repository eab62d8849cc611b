package rpc

import (
	"context"
	"net/http"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// HTTP serves gRPC in an HTTP/2 server, instead of Serve, and lists its methods. Each request must have
// an access.Principal. Mux isn't served, because its calls would pass a token's limits as one request.
func (s *Server) HTTP() (h http.Handler, methods []string) {
	g := grpc.NewServer(grpc.MaxRecvMsgSize(maxMessage), grpc.MaxSendMsgSize(maxMessage), grpc.UnaryInterceptor(s.api.unary), grpc.StreamInterceptor(s.api.stream))
	s.api.register(g)
	for name, service := range g.GetServiceInfo() {
		for _, m := range service.Methods {
			if name != snakepitv1.Mux_ServiceDesc.ServiceName {
				methods = append(methods, "/"+name+"/"+m.Name)
			}
		}
	}
	return endSubscriptions(g), methods
}

// awaitHalfClose waits, for a second at most, until the client of an HTTP server has ended its side of a stream.
// net/http resets a stream whose end comes after the answer, and nginx then drops that answer.
func (a *api) awaitHalfClose(ss hostStream) {
	if ss.Context().Value(http.ServerContextKey) == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ss.Context(), time.Second)
	a.readers.Go(func() {
		defer cancel()
		_, _ = ss.Recv() // ends with the stream at the latest
	})
	<-ctx.Done()
}

// Invoke runs a method in this process, as for a client. read fills its request. For a streaming
// method, Invoke returns the last answer.
func (s *Server) Invoke(ctx context.Context, method string, read func(proto.Message) error) (proto.Message, error) {
	run := s.methods.byName[method]
	if run == nil {
		return nil, errdefs.New(errdefs.Unimplemented, "no method %s", method)
	}
	c := &localCall{ctx: func() context.Context { return ctx }, read: read}
	err := run(c)
	return c.answer, errdefs.FromStatus(err)
}

// localMethods are the methods that Invoke can run. It's the registrar of their services.
type localMethods struct {
	api    *api
	byName map[string]func(*localCall) error // by "/service/method"
}

func newLocalMethods(a *api) *localMethods {
	methods := &localMethods{api: a, byName: map[string]func(*localCall) error{}}
	a.register(methods)
	return methods
}

// RegisterService implements grpc.ServiceRegistrar.
func (l *localMethods) RegisterService(desc *grpc.ServiceDesc, impl any) {
	prefix := "/" + desc.ServiceName + "/"
	for _, m := range desc.Methods {
		l.byName[prefix+m.MethodName] = func(c *localCall) error {
			answer, err := m.Handler(impl, c.ctx(), c.RecvMsg, l.api.unary)
			c.answer, _ = answer.(proto.Message)
			return err
		}
	}
	for _, m := range desc.Streams {
		l.byName[prefix+m.StreamName] = func(c *localCall) error {
			return l.api.stream(impl, c, &grpc.StreamServerInfo{FullMethod: prefix + m.StreamName}, m.Handler)
		}
	}
}

// localCall is the stream of a method that Invoke runs.
type localCall struct {
	grpc.ServerStream // nil: the methods that it runs set no headers

	ctx    func() context.Context
	read   func(proto.Message) error
	answer proto.Message
}

func (c *localCall) Context() context.Context { return c.ctx() }

func (c *localCall) RecvMsg(m any) error {
	request, _ := m.(proto.Message)
	return c.read(request)
}

func (c *localCall) SendMsg(m any) error {
	c.answer, _ = m.(proto.Message)
	return nil
}
