// Package logcategory (not for users) names the categories of a host's log. host/config checks the knob
// log_categories by it, and host/logging applies it.
//
// Its exported names stay for the releases' sake, and none are added.
package logcategory
