package upgrade

import (
	"net"
	"os"
)

// Parcel is the HTTP port on its way to a successor that has asked for it.
type Parcel struct {
	Files []*os.File
	State []byte // one line
}

// Close closes the files.
func (p Parcel) Close() {
	for _, f := range p.Files {
		_ = f.Close() // Nothing was written.
	}
}

// fileReader reads a connection, and collects the files that come with its bytes.
type fileReader struct {
	conn  net.Conn
	files []*os.File
}

func (r *fileReader) Read(p []byte) (int, error) {
	n, files, err := readWithFiles(r.conn, p)
	r.files = append(r.files, files...)
	return n, err
}
