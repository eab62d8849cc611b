// Package session has the released names of the table of sessions, which is in host/internal/sessions.
//
// This package isn't meant for use outside this module. Its names are kept, and none are added.
package session
