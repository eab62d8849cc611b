// Package callkeys reads from a call's arguments which keyed resources the call needs. It decodes no other argument, and
// its work is bounded.
//
// A key only guides the choice of a worker. The worker makes its own key from the validated arguments, so a key that is
// missed or mistaken here costs a load, and never gives a call another caller's object.
//
// # Concurrency
//
// A [Reader] never changes, and is safe for concurrent use.
package callkeys
