package mux

import (
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// writeWithFiles writes data without the files where the system refuses those.
func writeWithFiles(socket *net.UnixConn, data []byte, files []*os.File) error {
	if len(files) > 0 {
		var fds []int
		for _, f := range files {
			fds = append(fds, int(f.Fd()))
		}
		n, _, _ := socket.WriteMsgUnix(data, unix.UnixRights(fds...), nil) // any other error comes again below
		data = data[max(n, 0):]
	}
	_, err := socket.Write(data)
	return err
}

// readWithFiles is Read that also returns up to two files, which the caller closes.
func readWithFiles(socket *net.UnixConn, into []byte) (n int, files []*os.File, err error) {
	const twoDescriptors = 8 // bytes
	control := make([]byte, unix.CmsgSpace(twoDescriptors))
	n, used, _, _, err := socket.ReadMsgUnix(into, control)
	if err != nil {
		return 0, nil, err
	}
	messages, _ := unix.ParseSocketControlMessage(control[:used]) // the kernel wrote them
	for _, m := range messages {
		fds, _ := unix.ParseUnixRights(&m) // a message of another kind has none
		for _, fd := range fds {
			files = append(files, os.NewFile(uintptr(fd), "arena"))
		}
	}
	return n, files, nil
}
