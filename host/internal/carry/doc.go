// Package carry keeps the calls of HTTP callers going through an upgrade. A Go client resumes its own
// calls under the next host. An HTTP client can't, so the process that has its connection does so.
// DESIGN.md has the steps.
//
// # Concurrency
//
// A [Carrier] is safe for concurrent use, and a plain call takes no lock that all calls share. A [Call]
// has the rules of host.Call.
//
// # Errors
//
// A call has the errors of host.Open. It fails with host_unreachable if the next host has ended.
package carry
