// Package tools is the generated client of search.py.
package tools

//go:generate go run github.com/snakepit-go/snakepit/cmd/snakepit gen go ../search.py --out tools.gen.go
