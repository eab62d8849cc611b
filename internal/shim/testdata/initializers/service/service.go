// Package service imports what a client of a database does, so it's initialized only in the program itself.
package service

import (
	_ "crypto/tls"
	"os"
	"strings"
)

func init() {
	if strings.HasPrefix(os.Args[0], "snakepit-") {
		panic("the service is initialized in the pair")
	}
}
