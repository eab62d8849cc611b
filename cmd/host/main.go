// Command host is the program snakepit under its first name: cmd/snakepit is the same.
package main

import (
	"os"

	"github.com/snakepit-go/snakepit/cmd/internal/cli"
)

func main() { os.Exit(cli.Main()) }
