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

// maxBlock bounds what a damaged length makes a successor allocate.
const maxBlock = 1 << 32

// write sends all but the files.
func (p Parcel) write(to io.Writer) error {
	if _, err := to.Write(append(p.State, '\n')); err != nil {
		return err
	}
	return writeBlock(to, p.Jobs)
}

// readParcel reads what write has sent. The readers of State and Jobs notice what is cut off.
func readParcel(from *bufio.Reader) (p Parcel) {
	p.State, _ = from.ReadBytes('\n')
	p.Jobs = readBlock(from)
	return p
}

// writeBlock sends any bytes after their length.
func writeBlock(to io.Writer, block []byte) error {
	if err := binary.Write(to, binary.BigEndian, uint64(len(block))); err != nil {
		return err
	}
	_, err := to.Write(block)
	return err
}

// readBlock returns as much of a block as has come.
func readBlock(from io.Reader) []byte {
	var size uint64
	if binary.Read(from, binary.BigEndian, &size) != nil || size > maxBlock {
		return nil
	}
	block := make([]byte, size)
	n, _ := io.ReadFull(from, block)
	return block[:n]
}
