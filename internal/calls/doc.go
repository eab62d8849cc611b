// Package calls has the rules about a call that the doors, the Go client and the engine share.
//
//   - request.go has the only copies of a request's fields.
//   - op.go names what a request can do with a call's id, and wire.go alone knows the false tool and the
//     texts by which the wire spells that.
//   - read.go reads a running call to its end.
//   - outcome.go tells from an error whether its call may be tried again, and where.
//   - resume.go decides how a call goes on after the loss of its host.
package calls
