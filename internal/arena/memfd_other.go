//go:build !linux

package arena

import (
	"errors"
	"os"
)

func mapNew(int) (*os.File, []byte, error) { return nil, nil, errors.ErrUnsupported }
func populate([]byte) error                { return errors.ErrUnsupported }
func discard([]byte) error                 { return errors.ErrUnsupported }
func unmap([]byte)                         {}

// NewBuffer fails here with errors.ErrUnsupported.
func NewBuffer([]byte) (*os.File, error) { return nil, errors.ErrUnsupported }

func mapSealed(*os.File, int) ([]byte, error) { return nil, errors.ErrUnsupported }
