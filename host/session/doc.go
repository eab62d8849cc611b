// Package session (not for users) has the released names of the table of sessions, which is in
// host/internal/sessions.
//
// Its exported names stay for the releases' sake, and none are added.
package session
