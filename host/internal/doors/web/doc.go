// Package web is a host's HTTP listener. Every request goes through one chain (guard.go): its
// headers Host and Origin are checked, then its token and role, the token's limits, and the size and speed of its body.
// Other packages provide the routes. After an upgrade, a request goes to the next process instead (relay.go).
//
// # Proxies
//
// The public address stands in OpenAPI, Location, tickets, OAuth's metadata and the page's sign-in link. Its
// scheme and host come from http_public_url, else from a trusted proxy's Forwarded or X-Forwarded-Proto and
// X-Forwarded-Host, else from the request. Its sub-path comes from http_public_url, which a proxy may remove or
// pass on. If that knob is empty it comes from X-Forwarded-Prefix, and the proxy must remove it.
//
// On a trusted proxy's connection, the caller's address is the first one from the right of X-Forwarded-For that
// isn't trusted. Forwarded counts only without that header. Tools, the audit log and the limits by address use
// this address, and for those limits an IPv6 /64 counts as one. The log has up to 20 refused requests a second
// at info, and each accepted one at debug, never with its query.
//
// # Tickets
//
// A ticket has its caller's rights and limits, and ends with its token. The headers Snakepit-*,
// Idempotency-Key, Prefer and Mcp-Session-Id are refused beside it. It stays valid through an upgrade, but not
// through the restart of a single host. A JWT's ticket is a third longer than the JWT, so for JWTs above 5 KB
// nginx needs a higher large_client_header_buffers.
//
// # Concurrency
//
// Serve owns the goroutines of all requests.
//
// # Errors
//
// Check and Listen fail with invalid_config. Requests are refused with problem details (RFC 9457), or
// with a status for gRPC.
package web
