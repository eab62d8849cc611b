package formation

import (
	"context"
	"crypto/hmac"
	"crypto/tls"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Register adds the service that answers other nodes to the newcomers' server of a link with TLS.
func (n *Node) Register(r grpc.ServiceRegistrar) { snakepitv1.RegisterFormationServer(r, server{n: n}) }

// server answers peers that have shown no certificate.
type server struct {
	snakepitv1.UnimplementedFormationServer

	n *Node
}

// Greet implements [snakepitv1.FormationServer]. A caller with a wrong secret learns only whether this
// node is a member, so that it founds no cluster beside this one.
func (s server) Greet(ctx context.Context, r *snakepitv1.GreetRequest) (*snakepitv1.GreetResponse, error) {
	_, proof, err := s.authenticate(ctx, r.GetProof())
	if errors.Is(err, errWrongSecret) {
		return &snakepitv1.GreetResponse{Node: &profile{Member: s.n.self().GetMember()}}, nil
	}
	if err != nil {
		return nil, err
	}
	s.n.hearOf(r.GetAddress())
	response := &snakepitv1.GreetResponse{Proof: proof, Node: s.n.self()}
	s.n.mu.Lock()
	defer s.n.mu.Unlock()
	for _, p := range s.n.peers[:min(len(s.n.peers), maxAddresses)] {
		response.Addresses = append(response.Addresses, p.at)
	}
	return response, nil
}

// Admit implements [snakepitv1.FormationServer].
func (s server) Admit(ctx context.Context, r *snakepitv1.AdmitRequest) (*snakepitv1.AdmitResponse, error) {
	k, proof, err := s.authenticate(ctx, r.GetProof())
	if errors.Is(err, errWrongSecret) {
		return &snakepitv1.AdmitResponse{}, nil
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, admitWait)
	defer cancel()
	token, a, err := s.n.admit(ctx, k, r.GetNode())
	if err != nil {
		return nil, errdefs.ToStatus(err)
	}
	return &snakepitv1.AdmitResponse{Proof: proof, Token: token, Authority: a.certificates, AuthorityKey: a.key}, nil
}

// authenticate checks the caller's proof, and returns this node's.
func (s server) authenticate(ctx context.Context, shown []byte) (k key, proof []byte, err error) {
	if k, err = s.n.secret.key(); err != nil {
		return nil, nil, status.Error(codes.Unimplemented, "this node has no secret") // its own log says why
	}
	caller, _ := grpcpeer.FromContext(ctx)
	conn, ok := caller.AuthInfo.(interface{ ConnectionState() tls.ConnectionState })
	if !ok {
		return nil, nil, errNoTLS
	}
	want, err := k.proofs(conn.ConnectionState())
	if err != nil {
		return nil, nil, err
	}
	if !hmac.Equal(shown, want.request) {
		s.n.log.tell("a node with a wrong secret was refused: its cluster_secret_file differs from this node's", "from", caller.Addr.String())
		return nil, nil, errWrongSecret
	}
	return k, want.response, nil
}
