package arena

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

const fixedSize = unix.F_SEAL_SHRINK | unix.F_SEAL_GROW | unix.F_SEAL_SEAL

// sealed makes a memfd, fills it and seals it.
func sealed(name string, seals int, fill func(*os.File) error) (*os.File, error) {
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC|unix.MFD_ALLOW_SEALING)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	file := os.NewFile(uintptr(fd), name)
	if err = fill(file); err == nil {
		_, err = unix.FcntlInt(uintptr(fd), unix.F_ADD_SEALS, seals)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

func mapNew(size int) (*os.File, []byte, error) {
	file, err := sealed("snakepit-arena", fixedSize, func(f *os.File) error { return f.Truncate(int64(size)) })
	if err != nil {
		return nil, nil, err
	}
	memory, err := mapSealed(file, size)
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	return file, memory, nil
}

// mapSealed refuses a file that has another size, or could get one.
func mapSealed(file *os.File, size int) ([]byte, error) {
	seals, err := unix.FcntlInt(file.Fd(), unix.F_GET_SEALS, 0)
	if err != nil {
		return nil, os.NewSyscallError("fcntl", err)
	}
	if info, err := file.Stat(); err != nil || info.Size() != int64(size) || seals&fixedSize != fixedSize {
		return nil, errors.Join(errors.New("the shared memory file has the wrong size, or isn't sealed against resizing"), err)
	}
	memory, err := unix.Mmap(int(file.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	return memory, os.NewSyscallError("mmap", err)
}

func populate(pages []byte) error {
	err := unix.Madvise(pages, unix.MADV_POPULATE_WRITE)
	if errors.Is(err, unix.EINVAL) { // before Linux 5.14
		return nil
	}
	return err
}

func discard(pages []byte) error { return unix.Madvise(pages, unix.MADV_REMOVE) }

func unmap(memory []byte) { _ = unix.Munmap(memory) } // fails only for what isn't mapped
