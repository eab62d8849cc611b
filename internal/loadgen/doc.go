// Package loadgen makes calls as fast as a number of callers can, and measures them. The
// command bench and the project's own benchmark use it.
//
// Each caller makes its next call when the last one has ended. So the times are those of a
// host with that many calls in flight, not of one whose calls come at a fixed rate.
package loadgen
