// Package plugin (not for users) runs one worker process: it launches it as a go-plugin plugin, shakes hands,
// opens its lane, notices its death, and ends it within a bound. It implements driver.Launcher and driver.Worker. No
// other package imports go-plugin.
//
// go-plugin gets a runner from this package, so it never owns a process or a pipe. The first
// line of standard output that is a handshake goes to go-plugin, and everything else to the
// worker's log. No line, however long or odd, can stop the reading or reach go-plugin's
// parsers.
//
// A launcher reattaches the workers of its host's last start ([Launcher.Recover]) and those of
// another host of this machine that is dead ([Launcher.Adopt]).
//
// # Limits
//
// The limits of package shim apply, and these:
//
//   - A worker in a long C call under the interpreter's lock can't answer a host that comes back.
//     It's replaced after 10 s.
//   - A host that comes back with another run folder (another XDG_RUNTIME_DIR) doesn't find its
//     shim, and ends its workers, even adopted ones.
//   - Adopted workers aren't left to the next host at an upgrade, since that host doesn't look into
//     other run folders.
//   - After an adoption, the folder of the dead host's forkserver stays until that host's run folder
//     is tidied.
//   - Hosts on one machine don't tell each other which GPUs their workers have.
//   - Off Linux there is no shim. Workers are executed even with "start: fork", end with their host
//     and can't be reattached. A worker polls its parent, which a C call under the interpreter's lock
//     delays, and processes that have left its group outlive it.
//
// # Concurrency
//
// A [Launcher] and its workers are safe for concurrent use. [Launcher.Run] owns the processes of
// the workers and all their goroutines. It returns after the last worker is reaped.
//
// # Errors
//
// start_failed, with the exception or the exit and the last lines of standard error;
// version_mismatch; worker_crashed. A failed launch leaves no process.
package plugin
