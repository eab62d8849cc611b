// Testrun runs Go's tests for the makefile, and reports on a whole run. It starts in the module's root.
//
//	testrun go STEP ARGUMENT…            go test with these arguments
//	testrun marked STEP MARK ARGUMENT…   the same, for the tests that call slow.MARK; with TWELFTH from 1 to 12, for that part of them
//	testrun changed go|python [BASE]     the packages, or the SDK's test files, that `make check` examines for a change
//	testrun report FOLDER                the times, each skip, what failed, and the counts
//
// STEP is a target of make. If TEST_RESULTS names a folder, the results go there as STEP.json or STEP+MARK.json.
// `testrun report` reads those files, pytest's STEP.xml or STEP+PART.xml, and steps.tsv, in which .ci/steps records
// each step's name, seconds and exit status.
//
// Root can give the tests all that they need. So a skip fails root's run if the variable CI is set, unless
// integration/skips.txt lists it.
package main
