// Package proc reads what the kernel says about processes. It's also the one place that signals
// a process which isn't a child: it opens a pidfd first, then compares pid and start time with the expected values, and
// only then sends the signal. So a pid that was used again is never hit.
//
// It imports only the standard library and x/sys, since the shim is built of it. Off Linux
// there is no /proc, and every list is empty.
package proc
