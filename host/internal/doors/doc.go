// Package doors has no code. The packages below it are the ways into a host: each makes a driver.Request of what its
// callers send, and gives that to the engine. Its test checks that every door carries every option of a call.
package doors
