// Package carry keeps the calls of HTTP callers going through an upgrade. A Go client resumes its own
// calls under the next host. An HTTP client can't, so the process that has its connection does so.
// DESIGN.md has the steps.
//
// # What clients notice
//
//   - An old connection's next request is answered with Connection: close or GOAWAY. A connection that stays
//     idle for 5 s is closed.
//   - httpx fails its running requests at a GOAWAY. Its connections get one once their requests have come
//     singly for 5 s, or else after an hour, at the first moment without a request. A request that is sent in
//     that instant may fail, and hasn't run.
//   - Subscriptions end, and their clients subscribe again. The limits of tokens and addresses count from
//     zero.
//   - The old process ends with its last connection, with the host, or 24 hours after the last call that
//     began before the upgrade. That cuts the requests that it still relays.
//   - A tool that has used a host tool or a session's state, or has returned more than 1 MiB, is waited for
//     from then on. Its first such call fails if that request or result is on its way at the hand-over.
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
