//go:build unix

package tokens

import (
	"os"
	"syscall"
)

// giveToOwner lets the data directory's owner have a folder that root has made in it.
func (d DataDir) giveToOwner(path string) error {
	st, err := os.Stat(string(d))
	if err != nil {
		return err
	}
	owner, ok := st.Sys().(*syscall.Stat_t)
	if !ok || os.Geteuid() != 0 || owner.Uid == 0 {
		return nil
	}
	return os.Lchown(path, int(owner.Uid), int(owner.Gid))
}
