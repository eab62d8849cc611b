// Package joining has the files of a node that waits for its cluster.
//
// [ReadSecret] reads the file of the knob cluster_secret_file. [Announce] records which process has the data
// directory meanwhile. host.json can't say so, because clients and scripts take that file for a host that listens.
package joining
