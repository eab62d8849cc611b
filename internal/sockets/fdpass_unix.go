//go:build unix

package sockets

import (
	"errors"
	"io"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// WriteWithFiles sends data, and the files with its first byte.
func WriteWithFiles(conn net.Conn, data []byte, files []*os.File) error {
	local, isUnix := conn.(*net.UnixConn)
	if isUnix && len(files) > 0 {
		var fds []int
		for _, f := range files {
			fds = append(fds, int(f.Fd()))
		}
		n, _, err := local.WriteMsgUnix(data, unix.UnixRights(fds...), nil)
		if err != nil || n == len(data) {
			return err
		}
		data = data[n:]
	}
	_, err := conn.Write(data)
	return err
}

// Read implements io.Reader.
func (r *FileReader) Read(p []byte) (int, error) {
	local, isUnix := r.Conn.(*net.UnixConn)
	if !isUnix || len(r.Files) >= r.Most {
		return r.Conn.Read(p)
	}
	const descriptorBytes = 4
	control := make([]byte, unix.CmsgSpace(descriptorBytes*(r.Most-len(r.Files))))
	n, used, _, _, err := local.ReadMsgUnix(p, control)
	if errors.Is(err, io.EOF) {
		return 0, io.EOF // ReadMsgUnix wraps it
	}
	if err != nil {
		return 0, err // n is the system's -1
	}
	fds, err := Descriptors(control[:used])
	for _, fd := range fds {
		r.Files = append(r.Files, os.NewFile(uintptr(fd), "received"))
	}
	return n, err
}

// Descriptors returns the descriptors in the control messages of one read. The caller closes them.
func Descriptors(control []byte) (all []int, err error) {
	messages, err := unix.ParseSocketControlMessage(control)
	for _, m := range messages {
		fds, _ := unix.ParseUnixRights(&m) // A message of another kind has none.
		all = append(all, fds...)
	}
	return all, err
}
