// Package input sends the chunks that a caller gives by the option snakepit.Input to the call's
// tool. Both implementations of snakepit.Caller use it.
//
// # Concurrency
//
// The caller's sequence may block for as long as it likes, on a channel for example, and
// nothing can interrupt it. So it runs in a goroutine of its own, and the call doesn't wait
// for that goroutine.
package input
