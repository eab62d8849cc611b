// Package settings needs a variable and a file, and fails in the process that the variable names.
package settings

import (
	"log"
	"os"
)

func init() {
	failsIn, isSet := os.LookupEnv("FAILS_IN")
	if _, err := os.Stat("settings.txt"); err != nil || !isSet {
		log.Fatal("the variable or the file is missing")
	}
	if failsIn == os.Args[0] {
		log.Fatal("the lock is taken")
	}
}
