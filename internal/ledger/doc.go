// Package ledger is the local, durable record of a host's worker processes: what was about to
// be forked, what was forked, and how to reach it. After a crash, the next host on the same data directory and
// `snakepit cleanup` learn from it which processes may be left.
//
// A worker's record goes through three writes and an end:
//
//	Intend    before the fork: the token that it carries, so that a scan can find it
//	Identify  after the fork: pid, start time and boot, which name one process
//	Complete  after the handshake: where it listens, for go-plugin's ReattachConfig
//	Erase     after the reap
//
// Beside the workers the ledger holds the host's incarnation, a counter that grows each time
// the ledger is opened.
//
// It is a bbolt file under bbolt's lock: one host has it open. The tokens are the only secrets
// in it, and only its owner can read the file.
//
// # Durability
//
// A write is on disk when its method returns nil, unless Options.NoSync says otherwise. After
// an error it may be there or not; an intent whose fork never came is harmless. Writes that
// come at the same time share one fsync.
//
// A file that a crash or a bad disk left torn is set aside, and a new file is begun. Its records
// are lost, but not the incarnation. The shim's list and a scan for tokens find the processes.
//
// # Cost
//
// On two cores with ext4, where a commit is two fsyncs, Intend takes 4.0 ms alone; of 20 callers
// at once each waits 8.2 ms, which is 0.4 ms a record (go test -bench . ./internal/ledger).
//
// # Concurrency
//
// A [Ledger] is safe for concurrent use. It has one goroutine, which reads and writes, from
// [Open] until Close has returned. Methods block for the disk and take no context: the write
// of a record is a step of a fork, which can't be abandoned halfway.
//
// # Errors
//
// disk_full; invalid_config for a folder that can't be written; conflict for a ledger that a
// live host has open, and for a step out of order; exists and worker_not_found;
// invalid_arguments for what is out of bounds; internal for a disk that fails, and
// [ErrClosed].
package ledger
