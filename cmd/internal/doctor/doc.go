// Package doctor checks whether a host can run: its pools, the machine, and its network. It
// connects only to the nodes that the configuration names.
package doctor
