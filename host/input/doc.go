// Package input (not for users) sends the chunks that a caller gives by the option snakepit.Input to the call's
// tool. Both implementations of snakepit.Caller use it.
//
// Its exported names stay for the releases' sake, and none are added.
//
// # Concurrency
//
// The caller's sequence may block for as long as it likes, on a channel for example, and
// nothing can interrupt it. So it runs in a goroutine of its own, and the call doesn't wait
// for that goroutine.
package input
