// Package throttle bounds how many workers start at once, and how soon one follows another.
//
// A host has one [Limit], at which its pools take turns. Each pool has its [Batches], and each seat has a
// [Backoff]. Together they keep a pool whose workers crash or can't start from taking the machine from the
// other pools.
//
// # Concurrency
//
// Limit and Batches are safe for concurrent use, Backoff isn't.
package throttle
