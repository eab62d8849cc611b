// Package toolfunc runs the Go functions that are offered as host tools. The host that embeds a
// program and the client that offers a function over a socket both run them by this package, so a function ends in the
// same way by either.
//
// # Errors
//
// A caller reads the text of an error only if its author meant it for callers: that of an
// error of proto/errdefs, and of snakepit.Public. All others become "internal error" with
// an id, and the log has their text under that id. A panic and runtime.Goexit count as
// such errors.
package toolfunc
