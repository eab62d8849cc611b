package edge

import (
	"github.com/snakepit-go/snakepit/host/internal/doors/upgrade"
	"github.com/snakepit-go/snakepit/internal/arrival"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// Config is the part of web.Config that isn't promised to other programs. The zero value turns everything off.
type Config struct {
	Proxies arrival.Proxies
	Origins []string // of the pages that may use the host
	// AddressRate and AddressRequests limit one IP address: per second, and at once.
	AddressRate     float64
	AddressRequests int
	JWT             JWTConfig
	// Records returns what the cluster's nodes share. It's asked once the listener serves. Nil: the host is by itself.
	Records func() replicated.RecordStore
	// Port passes the listener from process to process. Nil: the host can't be upgraded.
	Port *upgrade.Port
}
