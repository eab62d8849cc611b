package rpc

import (
	"context"
	"net/http"
	"path"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// HTTP serves gRPC in an HTTP/2 server, instead of Serve, and lists its methods. Each request must have
// an access.Principal. Batch isn't served: its calls would pass a token's limits as one request.
func (s *Server) HTTP() (h http.Handler, methods []string) {
	g := grpc.NewServer(grpc.MaxRecvMsgSize(maxMessage), grpc.MaxSendMsgSize(maxMessage), grpc.UnaryInterceptor(s.api.unary), grpc.StreamInterceptor(s.api.stream))
	s.api.register(g)
	for name, service := range g.GetServiceInfo() {
		for _, m := range service.Methods {
			if name != snakepitv1.Batch_ServiceDesc.ServiceName {
				methods = append(methods, "/"+name+"/"+m.Name)
			}
		}
	}
	return g, methods
}

// Invoke runs a method in this process, as for a client. read fills its request. Of a stream it
// returns the last answer.
func (s *Server) Invoke(ctx context.Context, method string, read func(proto.Message) error) (proto.Message, error) {
	c := &localCall{ctx: func() context.Context { return ctx }, api: s.api, method: method, read: read, err: errdefs.New(errdefs.Unimplemented, "no method %s", method)}
	s.api.register(c)
	return c.answer, errdefs.FromStatus(c.err)
}

// localCall finds its method among the services that are registered with it, and is that one's stream.
type localCall struct {
	grpc.ServerStream // nil: the methods that it runs set no headers

	ctx    func() context.Context
	api    *api
	method string
	read   func(proto.Message) error
	answer proto.Message
	err    error
}

func (c *localCall) RegisterService(desc *grpc.ServiceDesc, impl any) {
	service, name := path.Split(c.method)
	if service != "/"+desc.ServiceName+"/" {
		return
	}
	for _, m := range desc.Methods {
		if m.MethodName == name {
			answer, err := m.Handler(impl, c.ctx(), c.RecvMsg, c.api.unary)
			c.answer, _ = answer.(proto.Message)
			c.err = err
		}
	}
	for _, m := range desc.Streams {
		if m.StreamName == name {
			c.err = c.api.stream(impl, c, &grpc.StreamServerInfo{FullMethod: c.method}, m.Handler)
		}
	}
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
