// Package logcategory names the categories of a host's log. host/config checks the knob
// log_categories by it, and host/logging applies it.
package logcategory
