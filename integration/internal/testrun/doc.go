// Testrun runs the Go tests of a slice, and reports on a whole run. The Makefile calls it
// from the module's root.
//
//	testrun go SLICE ARGUMENT…   go test with these arguments, for the tests of that slice
//	testrun timed ARGUMENT…      go test with these arguments, for the tests that use package timed
//	testrun report FOLDER        what failed, the slowest tests, each skip, and the counts
//
// integration/slices.txt names the tests that `make test-full` runs, each with its slice. A
// slice that the file doesn't name gets all other tests. integration/skips.txt names the
// tests that may be skipped; when the variable CI is set, any other skip fails the run.
//
// `testrun go` writes its results into the folder that TEST_RESULTS names, as
// SLICE.json. `testrun report` reads those files, pytest's SLICE.xml or SLICE+PART.xml, and
// slices.tsv, in which .ci/slices records each slice's name, seconds and exit status.
package main
