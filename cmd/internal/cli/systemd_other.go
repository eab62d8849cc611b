//go:build !linux

package cli

import (
	"errors"
	"syscall"
)

func siblingOf(string) *syscall.SysProcAttr { return nil }

func hasOwnPIDs() bool { return false }

func monotonic() string { return "0" }

func notifyVsock(string, []byte) error { return errors.New("no vsock sockets on this system") }
