// Package doctor (not for users) checks whether a host can run: its pools, the machine, and its network. It
// connects only to the nodes that the configuration names.
//
// Its exported names stay for the releases' sake, and none are added.
package doctor
