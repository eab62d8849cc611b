// Package shim keeps a host's workers alive beyond the host's end. On Linux a host starts a
// pair of small processes, its own binary executed again: the guard, and below it the shim. The shim is the parent of
// every worker and the subreaper of all that they fork. Therefore a worker doesn't end with its host, and nothing that
// a worker has started outlives the pair:
//
//   - The shim notices its host's death by the end of their connection. It waits for another host
//     for as long as the grace, then kills every worker with all that descends from it, and ends.
//   - Another host can take the workers over ([AttachAdopter]) once the process of the last host
//     is verifiably dead.
//   - The guard only waits. When the shim dies, the kernel kills the workers (PDEATHSIG), and the
//     guard kills what they had forked.
//   - When the guard dies, the shim kills everything, and ends.
//
// [Client] is the host's side. The rest runs in the pair, from this package's init. init
// recognizes guard and shim by the name they are executed under and the descriptors they are
// given, and never returns to the program's own main. The package imports only the standard
// library, x/sys and internal/proc, so that both processes stay small.
//
// # Limits
//
//   - Work that was handed to the kernel, the network or a daemon is neither frozen nor killed.
//   - When host, guard and shim are killed at once without Isolated, processes that have left their
//     worker's session live on: until the next guard starts if cgroups were on, and otherwise until
//     a sweep finds their token.
//   - Without a cgroup, a process ends with the shim instead of its worker if it has its own session,
//     has wiped its environment, and has lost its parents before it was seen. So do descendants that
//     fork faster than they are killed for half a second.
//   - Without a cgroup, a SIGCONT can wake a frozen process. All frozen processes wake for a few
//     milliseconds when the shim is killed.
//   - Limits are set just after the exec, so a worker keeps what it takes in its first milliseconds.
//   - A process in state D dies only when it returns. The shim tries for 5 s, and the guard waits for
//     as long as it takes.
//   - While guard and shim are both stopped, nothing is watched. A stopped guard whose shim and host
//     are dead kills once it's continued.
//   - The shim's loop forks. An exec from a file system that hangs holds up everything, the lease
//     included, so interpreters belong on a local disk.
//   - The kernel counts OOM kills for the whole system. A SIGKILL from outside counts as one if that
//     count has grown since the last exit.
//   - The host and the pair must have the same user. Root may attach as well.
//
// # Concurrency
//
// A [Client] is safe for concurrent use. One goroutine of it calls every [Sink]. In the shim
// one goroutine owns all state, and forks: PDEATHSIG is tied to its thread.
//
// # Errors
//
// An error of the system says what was tried. [ErrGone] says that the shim has ended, and
// [AttachedError] that another host has the shim.
package shim
