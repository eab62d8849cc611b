// Package assembly (not for users) makes a running host of the engine, the doors and the backends. `snakepit serve`
// uses it, and so does package embed, its front for Go programs.
//
// A [Host] is safe for concurrent use, and owns every goroutine that it starts. A failed start leaves nothing behind.
package assembly
