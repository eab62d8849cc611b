package socket

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Shared is the API's socket of the knob socket, for clients of other users. The host's own
// socket is in a folder that only its user can open, and stays as it is. Remove and GiveBack may be
// called on nil.
type Shared struct {
	net.Listener

	path string
	file os.FileInfo // what was bound: another host's socket at the path is left alone
}

// Config says where a socket is, and who can open it.
type Config struct {
	Path  string
	Mode  string // the permissions, in octal digits
	Group string // a name or a number; empty: the group of this process
}

// Open listens at cfg.Path. inherited is the socket that the old process of an upgrade has handed
// over, or nil. Open returns inherited itself if it has that path. A successor calls Open before
// the old process ends, so that the old process can go on if Open fails.
func Open(cfg Config, inherited *Shared) (*Shared, error) {
	path, err := filepath.Abs(cfg.Path)
	if err != nil {
		return nil, socketError(path, err, "")
	}
	socketAccess, err := accessOf(cfg)
	if err != nil {
		return nil, socketError(path, err, "`getent group` lists the groups")
	}
	if err := checkFolder(path, socketAccess.mode); err != nil {
		return nil, err
	}
	if inherited != nil && inherited.path == path {
		return inherited, socketAccess.apply(path)
	}
	const most = len(syscall.RawSockaddrUnix{}.Path) - 1
	if len(path) > most {
		err := fmt.Errorf("the path has %d bytes, and a socket's can have %d", len(path), most)
		return nil, socketError(path, err, "choose a shorter one, like /run/snakepit.sock")
	}
	unlock := lockFolder(filepath.Dir(path))
	defer unlock()
	if err := removeStale(path); err != nil {
		return nil, err
	}
	l, err := listenWith(path, socketAccess)
	if errors.Is(err, errForeignGroup) {
		return nil, socketError(path, err, "add the host's user to that group, or set the knob socket_group to one that `id` lists")
	}
	if err != nil {
		return nil, socketError(path, err, "the host's user must be able to write the folder; with systemd, RuntimeDirectory=NAME makes one in /run")
	}
	return ownSocket(l, path)
}

// ownSocket notes which file a listener has.
func ownSocket(l net.Listener, path string) (*Shared, error) {
	file, err := os.Lstat(path)
	if err != nil {
		return nil, errors.Join(socketError(path, err, ""), l.Close())
	}
	return &Shared{l, path, file}, nil
}

// Inherit returns the socket that the old process has handed over as f. It returns nil if the
// socket's file was removed meanwhile: clients can't find such a socket, so Open makes a new one.
func Inherit(f *os.File) (*Shared, error) {
	l, err := net.FileListener(f)
	if err != nil {
		return nil, err
	}
	_ = f.Close() // the listener has its own
	s, err := ownSocket(l, l.Addr().String())
	if err != nil {
		return nil, nil //nolint:nilerr,nilnil // Open makes another socket
	}
	return s, nil
}

// Path is where clients find the socket.
func (s *Shared) Path() string { return s.path }

// Remove closes the socket and removes its file.
func (s *Shared) Remove() error {
	if s == nil {
		return nil
	}
	_ = s.Close() // the API's server may have closed it
	now, err := os.Lstat(s.path)
	if err == nil && os.SameFile(now, s.file) && now.ModTime().Equal(s.file.ModTime()) { // A new file may get the old file's inode number.
		err = os.Remove(s.path)
	}
	return ignoreMissing(err)
}

// GiveBack closes the socket of a process that doesn't take over. The inherited socket keeps its
// file, because the old process goes on with it.
func (s *Shared) GiveBack(inherited *Shared) error {
	if s != nil && s == inherited {
		return s.Close()
	}
	return s.Remove()
}

var errForeignGroup = errors.New("the host's user isn't in it")

// socketAccess says who can open a socket.
type socketAccess struct {
	mode  os.FileMode
	group int // negative: the group of the host's process
}

func accessOf(cfg Config) (socketAccess, error) {
	mode, err := strconv.ParseUint(cfg.Mode, 8, 9)
	a := socketAccess{os.FileMode(mode), -1}
	if err != nil || cfg.Group == "" {
		return a, err
	}
	if id, err := strconv.Atoi(cfg.Group); err == nil && id >= 0 {
		a.group = id
		return a, nil
	}
	g, err := user.LookupGroup(cfg.Group)
	if err != nil {
		return a, fmt.Errorf("there is no group %.80q", cfg.Group)
	}
	a.group, err = strconv.Atoi(g.Gid)
	return a, err
}

// checkFolder refuses folders in which the socket would be of no use, or not safe.
func checkFolder(path string, mode os.FileMode) error {
	folder := filepath.Dir(path)
	st, err := os.Stat(folder)
	if err != nil {
		return socketError(path, err, "make the folder first; with systemd, RuntimeDirectory=NAME makes one in /run")
	}
	if st.Mode().Perm()&0o002 != 0 && st.Mode()&os.ModeSticky == 0 && !isWindows {
		return socketError(path, errors.New("every user can write the folder "+folder+", and could put a socket of their own in its place"), "choose another folder, or `chmod o-w` this one")
	}
	for ; mode&0o066 != 0; folder = filepath.Dir(folder) {
		if st, err := os.Stat(folder); err == nil && st.Mode().Perm()&0o011 == 0 && !isWindows {
			return socketError(path, errors.New("only its owner can pass the folder "+folder+", so no other user would reach the socket"), "choose another folder, or `chmod a+x` this one")
		}
		if folder == filepath.Dir(folder) {
			break
		}
	}
	return nil
}

// removeStale removes the socket of a host that was killed. It fails for a socket that answers,
// and for a file that isn't a socket of this user.
func removeStale(path string) error {
	st, err := os.Lstat(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	const hint = "choose another path with the knob socket, or remove the file if nothing needs it"
	switch {
	case err != nil:
		return socketError(path, err, "")
	case st.Mode().Type() != os.ModeSocket:
		return socketError(path, errors.New("a file that is no socket is there"), hint)
	case !discover.IsOwn(st):
		return socketError(path, errors.New("another user's socket is there"), hint)
	}
	c, err := (&net.Dialer{Timeout: time.Second}).Dial("unix", path)
	if err == nil {
		_ = c.Close() // nothing was sent
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		e := errdefs.New(errdefs.Exists, "socket %s: another process listens there", path)
		e.Hint = "stop that process, or choose another path with the knob socket"
		return e
	}
	return ignoreMissing(os.Remove(path))
}

func socketError(path string, err error, hint string) error {
	e := errdefs.Wrap(errdefs.InvalidConfig, pathless(err), "socket %s", path)
	e.Path, e.Hint = "socket", hint
	return e
}

// pathless strips the path from an os.PathError, because the message names the path already.
func pathless(err error) error {
	var e *os.PathError
	if errors.As(err, &e) {
		return e.Err
	}
	return err
}

func ignoreMissing(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}
