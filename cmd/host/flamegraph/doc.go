// Package flamegraph (not for users) draws sampled stacks as an SVG without scripts. Callers are above what
// they call; the adapter's own functions are orange, and libraries blue.
//
// Its exported names stay for the releases' sake, and none are added.
package flamegraph
