package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// pinger is a host that only answers Ping.
type pinger struct {
	snakepitv1.UnimplementedHostServer
}

func (pinger) Ping(context.Context, *snakepitv1.HostPingRequest) (*snakepitv1.HostPingResponse, error) {
	return &snakepitv1.HostPingResponse{}, nil
}

// servePings serves at an address until stop is called.
func servePings(t *testing.T, network, address string, creds credentials.TransportCredentials) (at string, stop func()) {
	t.Helper()
	l, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	g := grpc.NewServer(grpc.Creds(creds))
	snakepitv1.RegisterHostServer(g, pinger{})
	var serving sync.WaitGroup
	serving.Go(func() { _ = g.Serve(l) })
	return l.Addr().String(), func() { g.Stop(); serving.Wait() }
}

// dialPatiently connects as Dial does, but gRPC itself never tries a second time.
func dialPatiently(address string, creds credentials.TransportCredentials, dials *atomic.Int64) func() (*grpc.ClientConn, error) {
	return func() (*grpc.ClientConn, error) {
		dials.Add(1)
		return grpc.NewClient(address, grpc.WithTransportCredentials(creds), grpc.WithUnaryInterceptor(unaryErrors),
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: time.Hour, MaxDelay: time.Hour}, MinConnectTimeout: 20 * time.Second}))
	}
}

func ping(t *testing.T, c grpc.ClientConnInterface) error {
	t.Helper()
	_, err := snakepitv1.NewHostClient(c).Ping(t.Context(), &snakepitv1.HostPingRequest{})
	return err
}

func TestRequestFindsAHostThatIsBack(t *testing.T) {
	defer goleak.VerifyNone(t)
	dir, err := os.MkdirTemp("/tmp", "sp") //nolint:usetesting // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	web := httptest.NewTLSServer(nil) // for its certificate
	cert, roots := web.TLS.Certificates[0], x509.NewCertPool()
	roots.AddCert(web.Certificate())
	web.Close()
	for name, c := range map[string]struct {
		network, address, scheme string
		server, client           credentials.TransportCredentials
	}{
		"unix": {"unix", filepath.Join(dir, "api.sock"), "unix:", insecure.NewCredentials(), insecure.NewCredentials()},
		"tls": {"tcp", "127.0.0.1:0", "", credentials.NewServerTLSFromCert(&cert), credentials.NewTLS(&tls.Config{
			RootCAs: roots, ServerName: "example.com", MinVersion: tls.VersionTLS13,
		})},
	} {
		t.Run(name, func(t *testing.T) {
			address, stop := servePings(t, c.network, c.address, c.server)
			conn, err := newHostConn(c.scheme+address, dialPatiently(c.scheme+address, c.client, &atomic.Int64{}))
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			if err := ping(t, conn); err != nil {
				t.Fatal(err)
			}
			stop()
			for range 3 { // the first may still find the old connection
				err = ping(t, conn)
			}
			if errdefs.ReasonOf(err) != errdefs.HostUnreachable {
				t.Fatalf("without a host: %v", err)
			}
			_, stop = servePings(t, c.network, address, c.server)
			defer stop()
			for err = ping(t, conn); err != nil; err = ping(t, conn) {
				if errdefs.ReasonOf(err) != errdefs.HostUnreachable || t.Context().Err() != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

func TestHostThatIsAwayIsNotFlooded(t *testing.T) {
	defer goleak.VerifyNone(t)
	var dials atomic.Int64
	conn, err := newHostConn("127.0.0.1:1", dialPatiently("127.0.0.1:1", insecure.NewCredentials(), &dials))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	began := time.Now()
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 500 {
				if err := ping(t, conn); errdefs.ReasonOf(err) != errdefs.HostUnreachable {
					t.Errorf("%v", err)
				}
			}
		})
	}
	all.Wait()
	if most := 2 + int64(time.Since(began)/(minRedialWait/2)); dials.Load() > most {
		t.Errorf("%d connections for 4000 requests; at most %d are in order", dials.Load(), most)
	}
}
