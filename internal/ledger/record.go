package ledger

import (
	"fmt"
	"net"
	"net/netip"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// Record is what is known of one worker. Each part is zero until its step.
type Record struct {
	Worker      driver.WorkerID
	Token       string // what the worker carries in its environment
	Pool        string
	Fingerprint string // of its command; shows whether a later host would start the same worker
	Dir         string // the worker's folder, with its sockets
	Incarnation uint64 // of the host that started it; the ledger fills it in
	Devices     string // the GPUs that are assigned to this worker, separated by commas; may be empty
	DeviceShare int    // the worker's ten-thousandths of its device; zero: it has its devices for itself

	Process  Identity // from Identify
	Reattach Reattach // from Complete

	// Raw and Err are set for a record that can't be read, and then all else but Worker is
	// zero. Either it's damaged, or its version is too new.
	Raw []byte
	Err error
}

// Identity names one process of this machine, for ever.
type Identity struct {
	driver.Process
	Boot string // the boot that its start time counts from; empty where the system has no boot id
}

// Reattach is what a later host needs to reach a worker and to know it again.
type Reattach struct {
	Network         string // "unix" or "tcp"
	Address         string // a socket's path, or an IP address and port
	ProtocolVersion int    // go-plugin's own
	AppVersion      int    // of our protocol, as negotiated
	Slots           int
	Incarnation     uint64 // of the host that is attached; the ledger fills it in
}

// Addr is the address as go-plugin's ReattachConfig wants it. It resolves nothing.
func (r Reattach) Addr() (net.Addr, error) {
	switch r.Network {
	case "unix":
		return &net.UnixAddr{Name: r.Address, Net: r.Network}, nil
	case "tcp":
		ap, err := netip.ParseAddrPort(r.Address)
		if err != nil {
			return nil, fmt.Errorf("address of a worker: %w", err)
		}
		return net.TCPAddrFromAddrPort(ap), nil
	default:
		return nil, fmt.Errorf("address of a worker: network %q is neither unix nor tcp", r.Network)
	}
}
