// Package identity says for whom a tool runs.
//
// A [Caller] is who has made a call, in the form that a tool gets as ctx.caller. Only a door writes it: no
// message of a client has a field for it. [WithSession] carries in a host tool's context the session of the
// call that the tool serves.
package identity
