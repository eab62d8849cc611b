package formation

import (
	"context"
	"crypto/hmac"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// joinProtocol is the name in TLS under which a node's port takes peers without a certificate.
	joinProtocol = "snakepit-join/1"
	connectWait  = time.Second // each survey waits this long for a machine that is off
	greetWait    = 2 * time.Second
	admitWait    = 10 * time.Second
	maxResponse  = 256 << 10 // bytes
)

// Why a node that runs at an address is none of this node's kind. Each text follows "the node at ADDRESS".
var (
	errWrongSecret = errors.New("has a different cluster secret: one of the two has a wrong secret in its cluster_secret_file")
	errNoSecret    = errors.New("has no cluster_secret_file, or can't read it")
	errNoTLS       = errors.New("runs without TLS: restart it with cluster_secret_file")
)

// greet asks who is at an address. With errWrongSecret, errNoSecret and errNoTLS the response says only
// whether that node may be a member of a cluster.
func greet(ctx context.Context, k key, address, own string) (response *snakepitv1.GreetResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, greetWait)
	defer cancel()
	err = call(ctx, k, address, func(c snakepitv1.FormationClient, proof []byte) ([]byte, error) {
		response, err = c.Greet(ctx, &snakepitv1.GreetRequest{Proof: proof, Address: own})
		return response.GetProof(), err
	})
	if errors.Is(err, errNoSecret) || errors.Is(err, errNoTLS) {
		response = &snakepitv1.GreetResponse{Node: &profile{Member: true}}
	}
	return response, err
}

// askAdmission asks the member at an address to admit this node.
func askAdmission(ctx context.Context, k key, address string, self *profile) (response *snakepitv1.AdmitResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, admitWait)
	defer cancel()
	err = call(ctx, k, address, func(c snakepitv1.FormationClient, proof []byte) ([]byte, error) {
		response, err = c.Admit(ctx, &snakepitv1.AdmitRequest{Proof: proof, Node: self})
		return response.GetProof(), err
	})
	return response, err
}

// call has ask make one request over a new connection. ask gets this side's proof, and returns the other
// side's, which call checks.
func call(ctx context.Context, k key, address string, ask func(snakepitv1.FormationClient, []byte) ([]byte, error)) error {
	conn, err := dial(ctx, address)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // the answer is there, or an error to report
	want, err := k.proofs(conn.ConnectionState())
	if err != nil {
		return err
	}
	over, err := grpc.NewClient("passthrough:///node",
		grpc.WithTransportCredentials(insecure.NewCredentials()), // dial has done the TLS handshake
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return conn, nil }),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxResponse)),
		grpc.WithMaxHeaderListSize(errdefs.MaxHeaderList), grpc.WithDisableServiceConfig(),
	)
	if err != nil {
		return err
	}
	defer func() { _ = over.Close() }()
	shown, err := ask(snakepitv1.NewFormationClient(over), want.request)
	switch {
	case status.Code(err) == codes.Unimplemented:
		return errNoSecret
	case err != nil:
		return errdefs.FromStatus(err)
	case !hmac.Equal(shown, want.response):
		return errWrongSecret
	}
	return nil
}

func dial(ctx context.Context, address string) (*tls.Conn, error) {
	raw, err := (&net.Dialer{Timeout: connectWait}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{joinProtocol}, ServerName: "node.snakepit",
		InsecureSkipVerify: true, //nolint:gosec // the proofs authenticate both ends
	})
	err = conn.HandshakeContext(ctx)
	if err == nil && conn.ConnectionState().NegotiatedProtocol != joinProtocol {
		err = errors.New("a TLS server answers that is no node")
	}
	if err == nil {
		return conn, nil
	}
	_ = raw.Close() // nothing was said
	if strings.HasSuffix(err.Error(), "remote error: tls: handshake failure") {
		return nil, errNoTLS // a link without certificates answers so
	}
	return nil, err
}
