package link

import (
	"context"
	"time"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"

	"github.com/snakepit-go/snakepit/internal/sleep"
)

// renewInterval is the time between two checks of the certificate's age.
const renewInterval = time.Hour

// renew replaces this node's certificate in the last third of its life. It checks until
// ctx ends.
func (e *Enrolment) renew(ctx context.Context) {
	if e.cfg.Dir == "" || e.link.cfg.Identity == nil {
		return
	}
	for {
		if err := e.renewOnce(ctx); err != nil && ctx.Err() == nil {
			e.log.Warn("this node's certificate couldn't be renewed; it's tried again", "expires", e.link.cfg.Identity.Expires(), "error", err)
		}
		if !sleep.For(ctx, renewInterval) {
			return
		}
	}
}

func (e *Enrolment) renewOnce(ctx context.Context) error {
	files := NodeFiles(e.cfg.Dir)
	c, err := readCertificate(files.Certificate)
	if err != nil {
		return err
	}
	if life := c.NotAfter.Sub(c.NotBefore); time.Until(c.NotAfter) > life/3 || whoFromCertificate(c).Name != e.cfg.Node {
		return nil
	}
	key, err := files.key()
	if err != nil {
		return err
	}
	hosts := append([]string{}, c.DNSNames...)
	for _, ip := range c.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	request, err := Request(key, hosts)
	if err != nil {
		return err
	}
	response, err := e.requestRenewal(ctx, &snakepitv1.EnrolRequest{Node: e.cfg.Node, CertificateRequest: request})
	if err != nil {
		return err
	}
	if err := checkResponse(response, key, e.cfg.Node); err != nil {
		return err
	}
	if err := replace(files.Certificate, response.GetCertificate()); err != nil {
		return err
	}
	e.log.Info("this node has a new certificate")
	return nil
}

// requestRenewal signs the new certificate here, or has another member sign it.
func (e *Enrolment) requestRenewal(ctx context.Context, r *snakepitv1.EnrolRequest) (*snakepitv1.EnrolResponse, error) {
	if e.hasAuthorityKey() {
		return e.renewCertificate(r)
	}
	return e.forward(ctx, r)
}
