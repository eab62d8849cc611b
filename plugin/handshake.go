package plugin

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// The versions and names in go-plugin's handshake.
const (
	cookieKey       = "SNAKEPIT_PLUGIN"
	cookieValue     = "0d1c8c52-5a0f-4c39-9a83-6e5e0b7d1f54"
	protocolVersion = 1
	pluginName      = "worker"
	coreVersion     = 1
)

// handshake holds the fields of a plugin's handshake line that this host uses.
type handshake struct {
	core, app     int
	network, addr string
}

// isHandshake reports whether a line of standard output is meant as a handshake:
// it starts like `1|1|unix|`. Anything else is noise.
func isHandshake(line string) bool {
	core, rest, ok := strings.Cut(line, "|")
	if !ok || !isNumber(core) {
		return false
	}
	app, rest, ok := strings.Cut(rest, "|")
	if !ok || !isNumber(app) {
		return false
	}
	return strings.HasPrefix(rest, "unix|") || strings.HasPrefix(rest, "tcp|")
}

func isNumber(s string) bool {
	return s != "" && len(s) < 6 && strings.Trim(s, "0123456789") == ""
}

// parseHandshake checks a handshake line. go-plugin checks it too, but dereferences a nil
// pointer when a plugin offers a certificate and AutoMTLS is off.
func parseHandshake(line string) (handshake, error) {
	f := strings.Split(strings.TrimSpace(line), "|")
	if len(f) < 5 {
		return handshake{}, fmt.Errorf("the line has %d fields; want core|app|network|address|protocol", len(f))
	}
	core, err := strconv.Atoi(f[0])
	if err != nil {
		return handshake{}, fmt.Errorf("core protocol version %q isn't a number", f[0])
	}
	app, err := strconv.Atoi(f[1])
	if err != nil {
		return handshake{}, fmt.Errorf("protocol version %q isn't a number", f[1])
	}
	h := handshake{core: core, app: app, network: f[2], addr: f[3]}
	switch {
	case h.network != "unix" && h.network != "tcp":
		return h, fmt.Errorf("network %q is neither unix nor tcp", h.network)
	case h.addr == "":
		return h, errors.New("no address is given")
	case h.network == "unix" && len(h.addr) > MaxSocketPath:
		return h, fmt.Errorf("the socket's path has %d bytes, and the limit is %d", len(h.addr), MaxSocketPath)
	case f[4] != "grpc":
		return h, fmt.Errorf("the worker offers the protocol %q; want grpc", f[4])
	case len(f) > 5 && f[5] != "":
		return h, errors.New("the worker sent a TLS certificate that the host didn't ask for")
	}
	return h, nil
}

// String is the line for go-plugin. It's written anew from the checked fields.
func (h handshake) String() string {
	return fmt.Sprintf("%d|%d|%s|%s|grpc\n", h.core, h.app, h.network, h.addr)
}
