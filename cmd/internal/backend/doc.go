// Package backend is a host as the program's commands see it: one that runs elsewhere, or one
// in this process. It has the documents that commands print about hosts with -o json.
package backend
