// Command snakepit starts hosts, calls tools on them, and shows their state. docs/cli.md is its
// reference.
package main

import (
	"os"

	"github.com/snakepit-go/snakepit/cmd/internal/cli"
)

func main() { os.Exit(cli.Main()) }
