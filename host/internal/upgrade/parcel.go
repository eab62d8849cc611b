package upgrade

import (
	"bufio"
	"encoding/binary"
	"io"
	"os"
)

// Parcel is the HTTP port on its way to a successor that has asked for it.
type Parcel struct {
	Files []*os.File
	State []byte // one line
	Jobs  []byte // any bytes; they follow State and their own length
}

// Close closes the files.
func (p Parcel) Close() {
	for _, f := range p.Files {
		_ = f.Close() // Nothing was written.
	}
}

// maxParcelFiles leaves room for the files of later versions.
const maxParcelFiles = 16

// maxJobs bounds what a damaged length makes a successor allocate.
const maxJobs = 1 << 32

// write sends all but the files.
func (p Parcel) write(to io.Writer) error {
	head := binary.BigEndian.AppendUint64(append(p.State, '\n'), uint64(len(p.Jobs)))
	if _, err := to.Write(head); err != nil {
		return err
	}
	_, err := to.Write(p.Jobs)
	return err
}

// readParcel reads what write has sent. The readers of State and Jobs notice what is cut off.
func readParcel(from *bufio.Reader) (p Parcel) {
	p.State, _ = from.ReadBytes('\n')
	var size uint64
	if binary.Read(from, binary.BigEndian, &size) != nil || size > maxJobs {
		return p
	}
	p.Jobs = make([]byte, size)
	n, _ := io.ReadFull(from, p.Jobs)
	p.Jobs = p.Jobs[:n]
	return p
}
