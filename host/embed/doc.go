// Package embed runs a host inside a Go program.
//
//	sp, err := embed.Start(ctx, embed.Config{Adapter: "digits.py", Workers: 2})
//	if err != nil { … }
//	defer sp.Close()
//	err = sp.Call(ctx, "predict", in, &out)
//
// A host without a data directory is private: it keeps its sessions in memory and
// removes its processes and folders when it ends. If it's killed, the next start of any
// host removes them. A program can run several hosts, each on a data directory of its
// own.
//
// This package is for programs that use Snakepit.
//
// # Build tags
//
// Two build tags make a program smaller: snakepit_nomcp leaves the MCP server out, and
// snakepit_nootlp leaves out the export of traces and metrics over OTLP. The package's API is
// the same with them. [Start], [Check] and [Host.ReloadConfig] then refuse a knob that needs
// the missing part with invalid_config, and the route /mcp answers with unimplemented. Each
// of these errors names the tag.
//
// Those knobs are mcp_tools, and otlp_endpoint, otlp_protocol, otlp_interval and trace_ratio. A knob at its
// default is accepted, and so is a value that turns an export off. Prometheus metrics work in every build. The
// tags work for cmd/snakepit too.
//
// # Concurrency
//
// A [Host] is safe for concurrent use. It owns every goroutine that it starts.
// [Host.Close] and [Host.Shutdown] return after the last one has ended, and [Host.Wait]
// returns the reason for the end.
//
// # Errors
//
// invalid_config: the configuration is wrong. start_failed: the adapter can't start;
// the error has the Python exception. exists: another host has the data directory. A
// failed start leaves nothing behind.
package embed
