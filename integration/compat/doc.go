// Compat says whether a program that follows the last release's manual still runs.
//
// It compares the working tree with the last release in integration/internal/release/releases.txt, in what that
// manual shows: Go's packages, the wire, Python's names, the program's commands, flags, JSON output and knobs, the
// reasons of errors, HTTP routes, the OpenAPI document, and metrics. Then it runs that manual's examples.
// What is new is fine. What is gone, or means something else now, is printed, and the exit code is 1. It is 2 if the
// comparison itself fails. See DESIGN.md.
package main
