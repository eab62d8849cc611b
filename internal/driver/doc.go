// Package driver holds the contracts between the engine and the packages that
// implement it: [Launcher] and [Worker] start and run worker processes, [Registry] keeps the record of sessions,
// [Peers] reaches other nodes. It stands to package host as database/sql/driver stands to database/sql.
//
// Package registry joins [Registry], [OwnerRegistry] and the other parts into the whole contract of a registry.
// [MemoryRegistry] is the table of sessions on which its registry in memory is built.
//
// # Concurrency
//
// Every method of these interfaces may be called from any number of goroutines,
// except where its comment says otherwise.
//
// # Errors
//
// Errors are *errdefs.Error values. Each method lists the reasons that the engine
// acts on.
package driver
