//go:build !linux

package lane

import (
	"errors"
	"os"
)

// pipe isn't used here, since no carrier is a filePasser.
type pipe int

func newPipe() (pipe, *os.File, error) { return 0, nil, errors.ErrUnsupported }
func (pipe) write([]byte)              {}
func (pipe) read([]byte) []byte        { return nil }
func (pipe) close()                    {}

func newMarks() (*marks, []*os.File, error) { return nil, nil, errors.ErrUnsupported }
func (*marks) seal() error                  { return errors.ErrUnsupported }

func newSpool() (*spool, *os.File, error) { return nil, nil, errors.ErrUnsupported }
func (*spool) close()                     {}
