package shim

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// maxQuoted is how many bytes of a pair's output an error quotes.
const maxQuoted = 2 << 10

// pairOutput is the file to which a new pair prints.
type pairOutput struct {
	file  *os.File
	begin int64 // the file's size before the pair's start
	isOwn bool
}

// openPairOutput uses log, or a file in memory if log is nil.
func openPairOutput(log *os.File) (pairOutput, error) {
	if log == nil {
		fd, err := unix.MemfdCreate("shim-output", unix.MFD_CLOEXEC)
		if err != nil {
			return pairOutput{}, fmt.Errorf("make a file for the shim's output: %w", err)
		}
		return pairOutput{file: os.NewFile(uintptr(fd), "shim-output"), isOwn: true}, nil
	}
	o := pairOutput{file: log}
	if info, err := log.Stat(); err == nil {
		o.begin = info.Size()
	}
	return o, nil
}

// quote returns the end of what the pair has printed, to be appended to an error. It's empty if there's nothing to read.
func (o pairOutput) quote() string {
	info, err := o.file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	readable, err := os.Open("/proc/self/fd/" + strconv.Itoa(int(o.file.Fd()))) // The log may be open only for writing.
	if err != nil {
		return ""
	}
	defer func() { _ = readable.Close() }() // only read
	text, _ := io.ReadAll(io.NewSectionReader(readable, max(o.begin, info.Size()-maxQuoted), maxQuoted))
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return ""
	}
	return fmt.Sprintf("; it has printed %q", text)
}

func (o pairOutput) close() {
	if o.isOwn {
		_ = o.file.Close() // the guard has its own descriptor
	}
}
