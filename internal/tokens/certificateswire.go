package tokens

import (
	"context"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// ListCertificates implements snakepitv1.AccessServer.
func (s Server) ListCertificates(context.Context, *snakepitv1.ListCertificatesRequest) (*snakepitv1.ListCertificatesResponse, error) {
	if err := s.refuseSingleHost(); err != nil {
		return nil, err
	}
	return &snakepitv1.ListCertificatesResponse{Certificates: certificatesToWire(s.Admin.Certificates())}, nil
}

// RevokeCertificate implements snakepitv1.AccessServer.
func (s Server) RevokeCertificate(ctx context.Context, r *snakepitv1.RevokeCertificateRequest) (*snakepitv1.RevokeCertificateResponse, error) {
	if err := s.refuseSingleHost(); err != nil {
		return nil, err
	}
	ended, err := s.Admin.RevokeCertificates(ctx, r.GetName(), r.GetSerial())
	out := &snakepitv1.RevokeCertificateResponse{Certificates: certificatesToWire(ended)}
	if !s.Admin.cfg.AreAllCurrent() {
		out.Warning = "nodes of an earlier version accept the certificate until they are upgraded"
	}
	return out, withText(err)
}

func (s Server) refuseSingleHost() error {
	if s.Admin.cfg.IsNode {
		return nil
	}
	e := errdefs.New(errdefs.Conflict, "this host is no node of a cluster, so it has no port for the cluster's certificates")
	e.Hint = "`snakepit token revoke NAME` ends the rights of a certificate at the port of http_listen"
	return e
}

// Certificates is [Set.Certificates] for a host in another process.
func (r Remote) Certificates(ctx context.Context) ([]ListedCertificate, error) {
	got, err := r.API.ListCertificates(ctx, &snakepitv1.ListCertificatesRequest{})
	return certificatesFromWire(got.GetCertificates()), err
}

// RevokeCertificates is [Set.RevokeCertificates] for a host in another process. The warning says why other nodes still
// accept the certificates.
func (r Remote) RevokeCertificates(ctx context.Context, name, serial string) (ended []ListedCertificate, warning string, err error) {
	got, err := r.API.RevokeCertificate(ctx, &snakepitv1.RevokeCertificateRequest{Name: name, Serial: serial})
	return certificatesFromWire(got.GetCertificates()), got.GetWarning(), err
}

func certificatesToWire(all []ListedCertificate) (wire []*snakepitv1.ClientCertificate) {
	for _, c := range all {
		wire = append(wire, &snakepitv1.ClientCertificate{
			Name: c.Name, Serial: c.Serial, Operator: c.IsOperator, Offers: c.Offers,
			IssuedAt: timestamppb.New(c.Issued), ExpiresAt: timestamppb.New(c.Expires), Revoked: c.IsRevoked,
		})
	}
	return wire
}

func certificatesFromWire(wire []*snakepitv1.ClientCertificate) (all []ListedCertificate) {
	for _, w := range wire {
		c := access.Certificate{
			Name: w.GetName(), Serial: w.GetSerial(), IsOperator: w.GetOperator(), Offers: w.GetOffers(),
			Issued: w.GetIssuedAt().AsTime(), Expires: w.GetExpiresAt().AsTime(),
		}
		all = append(all, ListedCertificate{c, w.GetRevoked()})
	}
	return all
}
