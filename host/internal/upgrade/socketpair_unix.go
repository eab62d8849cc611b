//go:build unix

package upgrade

import (
	"errors"
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// controlPair returns both ends of a connection between a host and its successor.
func controlPair() (ours net.Conn, theirs *os.File, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("socketpair: %w", err)
	}
	for _, fd := range fds {
		unix.CloseOnExec(fd)
	}
	f := os.NewFile(uintptr(fds[0]), "successor")
	theirs = os.NewFile(uintptr(fds[1]), "predecessor")
	ours, err = net.FileConn(f)
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, nil, errors.Join(err, theirs.Close())
	}
	return ours, theirs, nil
}

// maxParcelFiles leaves room for the files of later versions.
const maxParcelFiles = 16

// writeWithFiles sends a short text and files over a connection of controlPair.
func writeWithFiles(conn net.Conn, text string, files []*os.File) error {
	unixConn, isUnix := conn.(*net.UnixConn)
	if !isUnix || len(files) == 0 {
		_, err := conn.Write([]byte(text))
		return err
	}
	var descriptors []int
	for _, f := range files {
		descriptors = append(descriptors, int(f.Fd()))
	}
	_, _, err := unixConn.WriteMsgUnix([]byte(text), unix.UnixRights(descriptors...), nil)
	return err
}

func readWithFiles(conn net.Conn, p []byte) (n int, files []*os.File, err error) {
	unixConn, isUnix := conn.(*net.UnixConn)
	if !isUnix {
		n, err = conn.Read(p)
		return n, nil, err
	}
	control := make([]byte, unix.CmsgSpace(4*maxParcelFiles))
	n, size, _, _, err := unixConn.ReadMsgUnix(p, control)
	if err != nil {
		return 0, nil, err
	}
	messages, err := unix.ParseSocketControlMessage(control[:size])
	for _, m := range messages {
		descriptors, _ := unix.ParseUnixRights(&m) // A message of another kind has none.
		for _, fd := range descriptors {
			files = append(files, os.NewFile(uintptr(fd), "handed over"))
		}
	}
	return n, files, err
}
