// Package procrecords keeps the registry's records of worker processes up to date, for this
// host's next start and for its neighbours.
//
// [Records.Claim] and [Records.Release] note a change and return at once, so no start, stop
// or call waits for a registry that hangs. Changes wait in a map with one entry a worker,
// since only the newest counts; [Records.Run] writes them. So a record may lag behind: a
// reader verifies a process before it acts on its record.
package procrecords
