// Package hosttest (for authors of backends) tests against the engine's interfaces. It has fakes in memory,
// which work inside a testing/synctest bubble, and contract tests for implementations.
//
// The fakes are [Launcher], whose workers are Go functions, and [Cluster], whose nodes
// several engines share.
//
// The contract tests are [TestRegistry], [TestProcessRegistry] and [TestStateRegistry]
// for registries, [TestLauncher] for launchers, and [TestReattacher] for launchers
// whose workers outlive a host.
//
// A backend gives the engine other workers, registries or doors.
//
// # Concurrency
//
// All fakes are safe for concurrent use. A worker owns the goroutines of its calls.
// They end when the tool's function returns, so a function that ignores its context
// must return when [Call.Killed] is closed.
package hosttest
