package cli

import (
	"errors"
	"strings"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// answeredError is an error that a command has made of a host's answer. Its reason may be about another node.
type answeredError struct{ error }

func (e answeredError) Unwrap() error { return e.error }

// unreachable says which host didn't answer, and what to do about it. Other
// errors stay as they are.
func unreachable(err error, target string) error {
	var e *errdefs.Error
	if target == "" || !errors.As(err, &e) || e.Reason != errdefs.HostUnreachable || e.Where != (errdefs.Where{}) {
		return err
	}
	if errors.As(err, &answeredError{}) {
		return err
	}
	why := rootCause(e.Message)
	gone := noHost("no host answers at %s: %s", target, why)
	gone.MayHaveRun = e.MayHaveRun
	if why == "permission denied" {
		gone.Hint = "this user can't open the socket: the host's knobs socket, socket_group and socket_mode control who can"
	}
	if e.MayHaveRun { // The host had the call, so it was found.
		gone.Hint = e.Hint
		return gone
	}
	hungUp := why == "EOF" || why == "connection reset by peer"
	if hungUp && !ofSocket(target) {
		gone.Hint = "a node with TLS needs a client's certificate: --set tls_dir=DIR, or SNAKEPIT_TLS_DIR, names a folder made by `snakepit cluster init-tls --client`"
	}
	return gone
}

// rootCause returns the last part of a message that names each layer it came through.
func rootCause(message string) string {
	if i := strings.LastIndex(message, ": "); i >= 0 {
		message = message[i+2:]
	}
	message, _, _ = strings.Cut(message, `"; `) // A wrapped error has its hint after gRPC's closing quote.
	message = strings.Trim(message, `"`)
	if message == "graceful_stop" { // gRPC's word for a server that has closed its connections
		return "it has stopped, or was upgraded"
	}
	return message
}
