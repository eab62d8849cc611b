// Package promises has a test for each promise of the README, but for speed and for other systems than Linux.
// The names of the tests are the list of promises:
//
//	go test -tags integration -list . ./integration/promises
//
// `make test` runs all of them, and no test ever moves out of this package. So none calls package slow, and none
// skips. A test that takes too long is made faster, and a flaky one is mended.
//
// The tests use what users have: the built program, real Python and the public Go packages. They need Go, Python
// and the index of Python's packages, and no root. A machine is a temporary folder, and a cluster is
// three of them on loopback. A machine is lost by a kill of all its processes and the removal of its folder.
// Each test waits for facts, never for a time, and fails if it leaves a process.
//
// A test here shows a promise's main case. Its rarer cases belong to the other packages of integration.
package promises
