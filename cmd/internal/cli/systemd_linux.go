package cli

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// siblingOf returns attributes that make a new process the child of this process's parent, if that
// parent is a service manager. systemd waits for a main process only if the process is systemd's
// child. It kills any other main process as soon as it's told to stop. A service manager reaps
// children that it didn't start; other parents may not.
func siblingOf(notifySocket string) *syscall.SysProcAttr {
	if notifySocket == "" {
		return nil
	}
	return &syscall.SysProcAttr{Cloneflags: unix.CLONE_PARENT}
}

// hasOwnPIDs reports whether a service manager numbers processes otherwise than this process does:
// this is a container, and systemd doesn't run in it.
func hasOwnPIDs() bool {
	const firstNamespace = "pid:[4026531836]" // a constant of the kernel
	ns, err := os.Readlink("/proc/self/ns/pid")
	if err != nil || ns == firstNamespace {
		return false
	}
	_, err = os.Stat("/run/systemd/system") // as sd_booted(3) does
	return err != nil
}

// monotonic is the time of CLOCK_MONOTONIC in microseconds.
func monotonic() string {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return "0" // it can't fail
	}
	return strconv.FormatInt(now.Nano()/1000, 10)
}

// notifyVsock sends a message to vsock:CID:PORT. The name may also say which type the socket has,
// as in vsock-stream:CID:PORT; otherwise the first type is taken that the machine has.
func notifyVsock(address string, message []byte) error {
	all := map[string][]int{
		"vsock": {unix.SOCK_DGRAM, unix.SOCK_SEQPACKET, unix.SOCK_STREAM}, "vsock-dgram": {unix.SOCK_DGRAM},
		"vsock-seqpacket": {unix.SOCK_SEQPACKET}, "vsock-stream": {unix.SOCK_STREAM},
	}
	name, rest, _ := strings.Cut(address, ":")
	cid, port, _ := strings.Cut(rest, ":")
	cidNumber, cidErr := strconv.ParseUint(cid, 10, 32)
	portNumber, portErr := strconv.ParseUint(port, 10, 32)
	if cidErr != nil || portErr != nil || all[name] == nil {
		return errdefs.New(errdefs.InvalidConfig, "NOTIFY_SOCKET=%s: want vsock:CID:PORT", address)
	}
	to := &unix.SockaddrVM{CID: uint32(cidNumber), Port: uint32(portNumber)}
	var errs []error
	for _, kind := range all[name] {
		err := sendVsock(to, kind, message)
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return fmt.Errorf("connect to NOTIFY_SOCKET: %w", errors.Join(errs...))
}

func sendVsock(to *unix.SockaddrVM, kind int, message []byte) error {
	fd, err := unix.Socket(unix.AF_VSOCK, kind|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }() // what was written is sent all the same
	// The other side may be busy, and the host mustn't wait for it.
	if err := unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_SNDTIMEO, &unix.Timeval{Sec: 1}); err != nil {
		return err
	}
	if err := unix.Connect(fd, to); err != nil {
		return err
	}
	_, err = unix.Write(fd, message)
	return err
}
