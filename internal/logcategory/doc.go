// Package logcategory names the categories of a host's log. internal/config checks the knob
// log_categories by it, and host/internal/logging applies it.
package logcategory
