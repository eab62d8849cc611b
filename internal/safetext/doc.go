// Package safetext makes a text safe to show. It hides the credentials in URLs, and escapes JSON for a
// terminal.
//
// Credentials are a URL's password, a user name that is a token, and the values of query parameters with names
// such as token or signature. A user name counts as a token only for HTTP, and only if the URL has no password,
// or the name is too long for a person's.
//
// # Concurrency
//
// All functions are safe for concurrent use.
package safetext
