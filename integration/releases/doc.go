// Package releases holds each release to its behaviour, where `make compat` holds its names. It
// runs the newest release's own black-box tests and its manual's examples against the working tree,
// and it opens what each release's own program has stored.
//
// The tests have the build tag integration. integration/compat/DESIGN.md says how they work and
// how to select some. exceptions.txt lists the tests that aren't held, with reasons.
package releases
