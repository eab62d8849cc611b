//go:build unix

package cli

import (
	"os"
	"os/signal"
	"syscall"
)

// notifyUpgrade asks for the signal that means an upgrade.
func notifyUpgrade(c chan<- os.Signal) { signal.Notify(c, syscall.SIGUSR2) }
