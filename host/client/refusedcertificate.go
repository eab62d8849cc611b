package client

import (
	"regexp"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// certificateAlert finds the TLS alert by which a node has refused a certificate. gRPC passes it on only as text.
var certificateAlert = regexp.MustCompile(`remote error: tls: ([a-z ]*certificate[a-z ]*)`)

// explainRefusal turns the error of a connection whose certificate a node has refused into unauthenticated. Other errors stay.
func explainRefusal(err error) error {
	lost := errdefs.Of(err)
	if lost.Reason != errdefs.HostUnreachable {
		return err
	}
	alert := certificateAlert.FindStringSubmatch(lost.Message)
	if alert == nil {
		return err
	}
	e := errdefs.New(errdefs.Unauthenticated, "the node refuses this client's certificate: %s", alert[1])
	e.Hint = "a certificate must be valid now, and of an authority in the nodes' ca.pem; `snakepit cluster init-tls --client NAME` makes a new one"
	e.MayHaveRun = lost.MayHaveRun
	return e
}
