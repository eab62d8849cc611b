// Package backend (not for users) is a host as the program's commands see it: one that runs elsewhere, or one
// in this process. It has the documents that commands print about hosts with -o json.
//
// Its exported names stay for the releases' sake, and none are added.
package backend
