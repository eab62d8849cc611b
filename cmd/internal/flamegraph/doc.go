// Package flamegraph draws sampled stacks as an SVG without scripts. Callers are above what
// they call; the adapter's own functions are orange, and libraries blue.
package flamegraph
