package config

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

func httpKnobs() []Knob {
	const layer = "http"
	return []Knob{
		{
			Name: "http_listen", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkHTTPAddress,
			Text: "The PORT or HOST:PORT for HTTP calls, MCP, the web page, metrics and health checks. A port alone means loopback, and any other address needs TLS or `http_plain`. Port 0 picks any free port. If it's empty, the host opens no such port.",
			slot: in(func(s *Settings) *string { return &s.HTTPListen }),
		},
		{
			Name: "http_tls_cert", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, home: userfile.Expand,
			Text: "The PEM file with the TLS certificate for `http_listen`. The host reads it again for each new connection. If it's empty, the port has no TLS, unless `http_tls_auto` is set.",
			slot: in(func(s *Settings) *string { return &s.HTTPTLSCert }),
		},
		{
			Name: "http_tls_key", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, home: userfile.Expand,
			Text: "The PEM file with the private key of `http_tls_cert`.",
			slot: in(func(s *Settings) *string { return &s.HTTPTLSKey }),
		},
		{
			Name: "http_tls_auto", Kind: Bool, Scope: OfHost, Layer: layer, Effect: ByRestart, Default: "false",
			Text: "Whether the host creates its own TLS certificate for `http_listen`. Clients must then trust the file http-ca.crt from the data directory. Nodes with one `cluster_secret_file` make the same authority, so the file of any of them will do.",
			slot: in(func(s *Settings) *bool { return &s.HTTPTLSAuto }),
		},
		{
			Name: "http_plain", Kind: Bool, Scope: OfHost, Layer: layer, Effect: ByRestart, Default: "false",
			Text: "Whether `http_listen` may be beyond loopback without TLS, because an ingress or a mesh ends TLS in front of the host. Requests still need a token, also those for health checks. Any name in the header Host is accepted then. For gRPC, the proxy must speak HTTP/2 without TLS.",
			slot: in(func(s *Settings) *bool { return &s.HTTPPlain }),
		},
		{
			Name: "http_client_ca", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, home: userfile.Expand,
			Text: "The PEM file with the authorities that sign the certificates of clients. The host reads it again for each new connection. If it's empty, clients can identify themselves only with tokens. Once it's set, browsers ask their users for a certificate.",
			slot: in(func(s *Settings) *string { return &s.HTTPClientCA }),
		},
		{
			Name: "http_hosts", Kind: Texts, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "Further host names by which clients reach `http_listen`. The host accepts them in the header Host, as a proxy on loopback sends it, and puts them into the certificate of `http_tls_auto`.",
			slot: in(func(s *Settings) *[]string { return &s.HTTPHosts }),
		},
		{
			Name: "health_listen", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkHTTPAddress,
			Text: "The PORT or HOST:PORT that serves /livez and /readyz without TLS and without a token, from the beginning of the host's start. A port alone means loopback, so write `0.0.0.0:PORT` in a container. If it's empty, the host opens no such port.",
			slot: in(func(s *Settings) *string { return &s.HealthListen }),
		},
		{
			Name: "health_metrics", Kind: Bool, Scope: OfHost, Layer: layer, Effect: ByRestart, Default: "false",
			Text: "Whether `health_listen` also serves /metrics, to every client that reaches the port.",
			slot: in(func(s *Settings) *bool { return &s.HealthMetrics }),
		},
		{
			Name: "mcp_tools", Kind: Texts, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkPatterns,
			Text: "The names of the tools that the host offers over MCP. In a name, * stands for any text. If it's empty, all tools are offered.",
			slot: in(func(s *Settings) *[]string { return &s.MCPTools }),
		},
		{
			Name: "mcp_name", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, Default: defaults.MCPName,
			Text: "The name under which MCP clients show the server.",
			slot: in(func(s *Settings) *string { return &s.MCPName }),
		},
		{
			Name: "mcp_instructions", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "What an MCP client tells its model about the server: what the tools are for, and how they go together.",
			slot: in(func(s *Settings) *string { return &s.MCPInstructions }),
		},
		{
			Name: "mcp_log", Kind: Choice, Choices: []string{"none", "operators", "all"}, Scope: OfHost, Layer: layer, Effect: ByRestart, Default: defaults.MCPLog,
			Text: "Which MCP clients get the lines that their own calls write to ctx.logger. A client of `snakepit mcp` counts as an operator.",
			slot: in(func(s *Settings) *string { return &s.MCPLog }),
		},
		{
			Name: "mcp_results", Kind: Choice, Choices: []string{"compact", "structured", "unstructured"}, Scope: OfHost, Layer: layer, Effect: ByRestart, Default: "compact",
			Text: "What an MCP result has as structured content, which some clients give to their model. With `compact`, that is the same as the text, and a tool that declares pictures, files or a cell's outputs has none. With `structured`, it's the whole result with all files in base64, for programs. With `unstructured`, no result has any.",
			slot: in(func(s *Settings) *string { return &s.MCPResults }),
		},
	}
}

// HTTPAddress returns the knob http_listen as HOST:PORT, or "" if the knob isn't set.
func (c *Config) HTTPAddress() string { return onLoopback(c.HTTPListen) }

// HealthAddress returns the knob health_listen as HOST:PORT, or "" if the knob isn't set.
func (c *Config) HealthAddress() string { return onLoopback(c.HealthListen) }

// HTTPFiles returns the knobs http_tls_cert, http_tls_key and http_client_ca. It treats a relative path as
// [Config.DataDirectory] does.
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
	_, err := strconv.ParseUint(port, 10, 16)
	lacksPort := address != "" && err != nil
	if lacksPort || strings.ContainsAny(address, " /") {
		return fmt.Errorf("%q isn't PORT or HOST:PORT", clip(address))
	}
	return nil
}

// judgeHealth checks the knobs of the port for health checks.
func (r *rules) judgeHealth(d *draft) {
	s := &d.values
	address := onLoopback(s.HealthListen)
	isFixed := address != "" && !strings.HasSuffix(address, ":0")
	if isFixed && address == onLoopback(s.HTTPListen) {
		r.reader.fault(d.origins["health_listen"], "health_listen", "http_listen has the same address: give each a port of its own")
	}
	if s.HealthMetrics && address == "" {
		r.warn(d, "health_metrics", "health_metrics", "it means nothing without health_listen")
	}
}

// judgeModule refuses to offer a whole module to the holders of tokens. key names the pool's adapter_args.
func (r *rules) judgeModule(d *draft, key string) {
	s := &d.values
	if _, hasAllow := s.AdapterArgs["allow"]; hasAllow || s.HTTPListen == "" || !strings.HasPrefix(s.Adapter, "module:") {
		return
	}
	r.reader.fault(d.origins["adapter"], key, "with http_listen, every token could call all of %s: list the names that callers may use, "+
		`as in adapter_args: {allow: "mean median"}; allow: "*" offers all`, s.Adapter)
}
