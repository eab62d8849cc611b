//go:build unix

package socket

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/files"
)

const isWindows = false

// backlog is how many clients can wait for an accept. The system may allow fewer.
const backlog = 4096

// lockPoll is the time between two tries to lock the socket's folder.
const lockPoll = 5 * time.Millisecond

// folderLockWait bounds the wait for another host that opens a socket in the same folder.
const folderLockWait = 5 * time.Second

// lockFolder keeps two hosts that start at once from taking each other's socket for a dead one: a new
// socket refuses connections until it listens. If the folder can't be locked, or stays locked for
// folderLockWait, it's used without the lock.
func lockFolder(dir string) (release func()) {
	f, err := files.OpenFolder(dir)
	if err != nil {
		return func() {}
	}
	deadline := time.Now().Add(folderLockWait)
	for files.TryLock(f) != nil {
		if time.Now().After(deadline) {
			return func() { _ = f.Close() } // nothing was written
		}
		time.Sleep(lockPoll)
	}
	return func() { _ = files.ReleaseLock(f) } // nothing was written
}

// listenWith listens at a path. The access holds before the first client can connect.
func listenWith(path string, a socketAccess) (net.Listener, error) {
	syscall.ForkLock.RLock() // a program that is started now mustn't get the socket
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err == nil {
		unix.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	f := os.NewFile(uintptr(fd), path)
	defer func() { _ = f.Close() }() // the listener has its own
	if err := unix.Bind(fd, &unix.SockaddrUnix{Name: path}); err != nil {
		return nil, os.NewSyscallError("bind", err)
	}
	err = a.apply(path)
	if err == nil {
		err = os.NewSyscallError("listen", unix.Listen(fd, backlog))
	}
	var l net.Listener
	if err == nil {
		l, err = net.FileListener(f)
	}
	if err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	return l, nil
}

// apply sets group and mode of a socket. It never follows a link.
func (a socketAccess) apply(path string) error {
	if a.group >= 0 {
		if err := os.Lchown(path, -1, a.group); err != nil {
			return fmt.Errorf("its group can't be %d, because %w: %w", a.group, errForeignGroup, pathless(err))
		}
	}
	return chmodSocket(path, a.mode)
}
