// Package arrival says where an HTTP request comes from, and limits the requests of each source.
//
// An [Arrival] has the client's address, and the address under which the client knows the host. Both differ
// from what the connection shows if a proxy stands in front. A [Subject] has what the principal of a JWT needs
// beyond the fields of a token.
//
// A [Quota] limits the requests of callers that aren't known in advance, such as the subjects of JWTs and IP
// addresses. Its memory is bounded however many callers there are.
package arrival
