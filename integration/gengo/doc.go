// Package gengo tests `snakepit gen go`: the command, and its clients with real workers.
package gengo
