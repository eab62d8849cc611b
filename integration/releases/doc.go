// Package releases opens what each release's own program has stored, and upgrades the last release to the working tree.
//
// The tests have the build tag integration. integration/compat/DESIGN.md says how they work and how to select some.
package releases
