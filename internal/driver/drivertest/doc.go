// Package drivertest has a fake [Launcher], whose workers are Go functions, and the contract tests of package driver:
// [TestRegistry], [TestProcessRegistry] and [TestStateRegistry] for registries, and [TestLauncher] and [TestReattacher]
// for launchers.
//
// The fakes work inside a testing/synctest bubble, and are safe for concurrent use. A worker owns the goroutines of its
// calls. They end when the tool's function returns, so a function that ignores its context must return when
// [Call.Killed] is closed.
package drivertest
