// Package balance decides which sessions to move so that the nodes of a cluster have equally
// many of each pool. It's pure: it reads records and gives a plan, and moves nothing itself.
package balance
