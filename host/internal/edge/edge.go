// Package edge has the settings of an HTTP listener that faces proxies, browsers and an issuer of JWTs.
// Package embed fills them in from the knobs, and package web follows them.
package edge

import (
	"github.com/snakepit-go/snakepit/host/internal/arrival"
	"github.com/snakepit-go/snakepit/host/internal/oidc"
	"github.com/snakepit-go/snakepit/host/internal/porthandover"
	"github.com/snakepit-go/snakepit/internal/records"
)

// Config is the part of web.Config that isn't promised to other programs. The zero value turns everything off.
type Config struct {
	Proxies arrival.Proxies
	Origins []string // of the pages that may use the host
	// AddressRate and AddressRequests limit one IP address: per second, and at once.
	AddressRate     float64
	AddressRequests int
	JWT             oidc.Config
	// Records returns what the cluster's nodes share. It's asked once the listener serves. Nil: the host is by itself.
	Records func() records.Store
	// Port passes the listener from process to process. Nil: the host can't be upgraded.
	Port *porthandover.Port
}
