// Package balance (not for users) decides which sessions to move so that the nodes of a cluster have equally
// many of each pool. It's pure: it reads records and gives a plan, and moves nothing itself.
//
// Its exported names stay for the releases' sake, and none are added.
package balance
