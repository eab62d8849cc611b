package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/emptypb"
)

// startEtcd starts a three-node etcd cluster with default settings. In the returned system, each caller writes its own key
// through one of the nodes.
func (s *systems) startEtcd(ctx context.Context) (system, error) {
	addresses, err := freeAddresses(ctx, 2*nodes)
	if err != nil {
		return nil, err
	}
	var members []string
	for i := range nodes {
		members = append(members, fmt.Sprintf("etcd%d=http://%s", i, addresses[nodes+i]))
	}
	conns := make([]*grpc.ClientConn, nodes)
	for i := range conns {
		if conns[i], err = s.startEtcdNode(ctx, members[i], addresses[i], members); err != nil {
			return nil, err
		}
	}
	starting, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, conn := range conns {
		if err := putInEtcd(starting, conn, "ready", "", grpc.WaitForReady(true)); err != nil {
			return nil, fmt.Errorf("wait for %s: %w", s.etcd, err)
		}
	}
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		return timed(ctx, w, d, func(ctx context.Context, caller int) (int, error) {
			return w.Size, putInEtcd(ctx, conns[caller%nodes], strconv.Itoa(caller), w.newText())
		})
	}, nil
}

// startEtcdNode starts one etcd node, and returns a connection to it. member has the form NAME=PEER_URL, and address is
// where the node serves clients.
func (s *systems) startEtcdNode(ctx context.Context, member, address string, members []string) (*grpc.ClientConn, error) {
	name, url, _ := strings.Cut(member, "=")
	cmd := exec.CommandContext(ctx, s.etcd, "--name", name, "--data-dir", filepath.Join(s.dir, name), //nolint:gosec // the user has chosen the program
		"--listen-client-urls", "http://"+address, "--advertise-client-urls", "http://"+address,
		"--listen-peer-urls", url, "--initial-advertise-peer-urls", url, "--initial-cluster", strings.Join(members, ","))
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	s.closers = append(s.closers, func() error { return errors.Join(cmd.Process.Kill(), cmd.Wait()) })
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err == nil {
		s.closers = append(s.closers, conn.Close)
	}
	return conn, err
}

// putInEtcd writes a key to etcd. To avoid a dependency on etcd's Go module, it sends an anypb.Any, whose two fields are
// encoded like the key and value of etcd's PutRequest.
func putInEtcd(ctx context.Context, conn *grpc.ClientConn, key, value string, options ...grpc.CallOption) error {
	return conn.Invoke(ctx, "/etcdserverpb.KV/Put", &anypb.Any{TypeUrl: key, Value: []byte(value)}, &emptypb.Empty{}, options...)
}

func freeAddresses(ctx context.Context, n int) (all []string, _ error) {
	for range n {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", anyPort)
		if err != nil {
			return nil, err
		}
		defer func() { _ = l.Close() }() // the listener has no connections, so an error doesn't matter
		all = append(all, l.Addr().String())
	}
	return all, nil
}
