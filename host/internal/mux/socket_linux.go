package mux

import (
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// writeWithFiles writes data without the files where the system refuses those.
func writeWithFiles(socket net.Conn, data []byte, files []*os.File) error {
	if local, ok := socket.(*net.UnixConn); ok && len(files) > 0 {
		var fds []int
		for _, f := range files {
			fds = append(fds, int(f.Fd()))
		}
		n, _, _ := local.WriteMsgUnix(data, unix.UnixRights(fds...), nil) // any other error comes again below
		data = data[max(n, 0):]
	}
	_, err := socket.Write(data)
	return err
}

// readWithFiles is Read that also returns up to two files, which the caller closes.
func readWithFiles(socket net.Conn, into []byte) (n int, files []*os.File, err error) {
	local, ok := socket.(*net.UnixConn)
	if !ok {
		n, err = socket.Read(into)
		return n, nil, err
	}
	const twoDescriptors = 8 // bytes
	control := make([]byte, unix.CmsgSpace(twoDescriptors))
	n, used, _, _, err := local.ReadMsgUnix(into, control)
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

// limitSilence ends a TCP connection whose bytes aren't acknowledged for 20 s, as gRPC does with its own. The
// network may lose the socket of a mux and keep its gRPC connection.
func limitSilence(_, _ string, c syscall.RawConn) error {
	const milliseconds = 20_000
	return c.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, milliseconds) // a Unix socket refuses it
	})
}
