// Compat says whether programs that were written against a release still run.
//
// It compares the working tree with each release in integration/internal/release/releases.txt:
// Go's exported names, the wire, the public names of the Python packages, the program's commands,
// flags, JSON output and knobs, the reasons of errors, HTTP routes, the OpenAPI document, and
// metrics. What is new is fine. What is gone, or means something else now, is printed, and the exit
// code is 1. It is 2 if the comparison itself fails. See DESIGN.md.
package main
