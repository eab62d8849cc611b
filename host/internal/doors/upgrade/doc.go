// Package upgrade passes a running host's sockets and locks to a new process, and settles which of
// the two processes has the workers.
//
// The old process calls [Start], and the new one calls [Inherit]. They then exchange two lines over
// a socket pair. The new process sends "prepared" from [Inheritance.AwaitRelease] once it has
// checked its configuration. The old process answers "go" from [Successor.Release] once it has
// closed its files, and sends the results of calls with ids after that line.
// Other versions of the program speak this protocol too, so the lines and the
// order of the files must not change.
//
// "rules N" comes in one write with "prepared". The old process compares it with its registry in
// [Successor.CheckRules], because the new process opens the registry only after "go".
//
// While the new process builds an environment, it sends "building POOL" every second, and then
// "built", through a [Predecessor]. Each line gives it another 30 s.
//
// The new process then tries the workers of changed pools, see [Inheritance.KeepWaiting]. If one fails, it sends
// "refused" and the error in the place of "prepared".
//
// If host.json offers the HTTP port, a new process with such a port sends "prepared for the port". The
// listeners of a [Parcel] then come with "go", and its state is the next line.
//
// A [Successor] owns the new process until Release, and the connection to it.
//
// A [Port] has the listeners that pass from process to process with the HTTP port. Beside the port, those are
// two Unix sockets in the run folder. By these, earlier processes that still have connections reach the process
// that serves: one takes whole requests, and the other calls.
//
// # Concurrency
//
// A Successor is safe for concurrent use: End may race with Claim and Release, and exactly one of
// the two processes then stops the workers. An [Inheritance] is for one goroutine.
//
// On a Port, Listen comes first. Prepare, Parcel and Close are then for one goroutine.
//
// # Errors
//
// Start fails with start_failed when the new process gives up or stays silent, and then nothing has
// been handed over. Inherit fails with invalid_config for the wrong number of files, and without a
// data directory. On Windows, Start always fails.
package upgrade
