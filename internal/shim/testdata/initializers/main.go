// This program starts a pair in the folder of its argument, and prints the error.
package main

import (
	"fmt"
	"os"

	"github.com/snakepit-go/snakepit/internal/shim"
	_ "github.com/snakepit-go/snakepit/internal/shim/testdata/initializers/service"
	_ "github.com/snakepit-go/snakepit/internal/shim/testdata/initializers/settings"
)

func main() {
	_, _, err := shim.Start(shim.Config{Dir: os.Args[1], Instance: "test"})
	fmt.Print(err)
}
