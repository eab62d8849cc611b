package config

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/host/userfile"
)

func httpKnobs() []Knob {
	const layer = "http"
	return []Knob{
		{
			Name: "http_listen", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkHTTPAddress,
			Text: "PORT or HOST:PORT for HTTP calls, MCP, the web page, metrics and health checks. Without a HOST it's loopback; any other needs TLS. Port 0: any. Empty: no listener.",
			slot: in(func(s *Settings) *string { return &s.HTTPListen }),
		},
		{
			Name: "http_tls_cert", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, home: userfile.Expand,
			Text: "PEM file with the certificate of http_listen. It's read for each new connection. Empty: no TLS.",
			slot: in(func(s *Settings) *string { return &s.HTTPTLSCert }),
		},
		{
			Name: "http_tls_key", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, home: userfile.Expand,
			Text: "PEM file with its key.",
			slot: in(func(s *Settings) *string { return &s.HTTPTLSKey }),
		},
		{
			Name: "http_tls_auto", Kind: Bool, Scope: OfHost, Layer: layer, Effect: ByRestart, Default: "false",
			Text: "The host makes its certificate itself. Clients trust http-ca.crt of the data directory.",
			slot: in(func(s *Settings) *bool { return &s.HTTPTLSAuto }),
		},
		{
			Name: "http_client_ca", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, home: userfile.Expand,
			Text: "PEM file with the authorities of clients' certificates. It's read for each new connection. Empty: only tokens count.",
			slot: in(func(s *Settings) *string { return &s.HTTPClientCA }),
		},
		{
			Name: "http_hosts", Kind: Texts, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Further names of the listener: in the header Host from a proxy on loopback, and in the certificate of http_tls_auto.",
			slot: in(func(s *Settings) *[]string { return &s.HTTPHosts }),
		},
		{
			Name: "mcp_tools", Kind: Texts, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkPatterns,
			Text: "Names of the tools that MCP offers; * stands for any text. Empty: all.",
			slot: in(func(s *Settings) *[]string { return &s.MCPTools }),
		},
	}
}

// HTTPAddress is the knob http_listen as HOST:PORT; empty: it isn't set.
func (c *Config) HTTPAddress() string { return onLoopback(c.HTTPListen) }

// HTTPFiles are the knobs http_tls_cert, http_tls_key and http_client_ca, as SocketPath is.
func (c *Config) HTTPFiles() (cert, key, clientCA string) {
	return c.whole("http_tls_cert", c.HTTPTLSCert), c.whole("http_tls_key", c.HTTPTLSKey), c.whole("http_client_ca", c.HTTPClientCA)
}

func onLoopback(address string) string {
	if address == "" {
		return ""
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		port = address
	}
	return net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port)
}

func checkHTTPAddress(v any) error {
	address, _ := v.(string)
	_, port, _ := net.SplitHostPort(onLoopback(address)) // without a port the next line fails
	if _, err := strconv.ParseUint(port, 10, 16); address != "" && err != nil || strings.ContainsAny(address, " /") {
		return fmt.Errorf("%q isn't PORT or HOST:PORT", clip(address))
	}
	return nil
}
