package discover

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/snakepit-go/snakepit/internal/sockets"
)

// Host is a running host on this machine.
type Host struct {
	Node    string // empty: unknown
	DataDir string // empty: a private host
	Socket  string
	PID     int // zero: unknown
}

// String names the host in a message.
func (h Host) String() string {
	text := "a private host at " + h.Socket
	if h.DataDir != "" {
		text = "node " + h.Node + " in " + h.DataDir
	}
	if h.PID != 0 {
		text += " (pid " + strconv.Itoa(h.PID) + ")"
	}
	return text
}

// Running lists the hosts with a socket that this user runs on this machine, by data directory.
func Running(getenv func(string) string) []Host {
	var all []Host
	var seen []fs.FileInfo // TMPDIR may lead to a short parent
	for _, base := range runBases(getenv) {
		st, err := os.Lstat(base)
		if err != nil || !IsPrivate(st) || slices.ContainsFunc(seen, func(s fs.FileInfo) bool { return os.SameFile(s, st) }) {
			continue
		}
		seen = append(seen, st)
		entries, _ := os.ReadDir(base) // a folder that can't be read lists no hosts
		for _, e := range entries {
			if h, ok := hostIn(filepath.Join(base, e.Name())); ok {
				all = append(all, h)
			}
		}
	}
	slices.SortFunc(all, func(a, b Host) int { return strings.Compare(a.DataDir+"\x00"+a.Socket, b.DataDir+"\x00"+b.Socket) })
	return all
}

// runBases are the parents of run folders. A service has no login session, so its folder isn't
// always the one that a shell of the same user would make. If XDG_RUNTIME_DIR names another
// folder than the session's, only the hosts of that folder are found.
func runBases(getenv func(string) string) []string {
	uid := strconv.Itoa(os.Getuid())
	session := filepath.Join("/run/user", uid)
	if xdg := getenv("XDG_RUNTIME_DIR"); xdg != "" && filepath.Clean(xdg) != session {
		return append(sockets.ShortBasesFor(xdg), filepath.Join(xdg, "snakepit"))
	}
	all := []string{filepath.Join(session, "snakepit"), filepath.Join(os.TempDir(), "snakepit-"+uid)}
	all = append(all, sockets.ShortBases()...)
	if uid == "0" {
		all = append(all, "/run/snakepit")
	}
	return append(all, basesInDataDirs()...)
}

// socketInDataDir matches the end of a line of /proc/net/unix, which is a socket's path.
var socketInDataDir = regexp.MustCompile(`(?m) (/.*/run)/[0-9a-f]{8}/` + regexp.QuoteMeta(SocketFile) + `$`)

// basesInDataDirs returns the parents of run folders that lie in data directories, as they do for a user without a
// runtime directory. Only Linux lists its sockets.
func basesInDataDirs() (all []string) {
	table, _ := os.ReadFile("/proc/net/unix") // without the table, no such host is found
	for _, match := range socketInDataDir.FindAllSubmatch(table, -1) {
		all = append(all, string(match[1]))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// IsPrivate reports whether a file is a folder of this user that no other user can open.
func IsPrivate(st fs.FileInfo) bool {
	return st.IsDir() && IsOwn(st) && st.Mode().Perm()&0o077 == 0
}

// hostIn is the host that has a run folder.
func hostIn(run string) (h Host, ok bool) {
	h.Socket = filepath.Join(run, SocketFile)
	if !answers(h.Socket) {
		return h, false
	}
	if fields := strings.Fields(readText(run, LockFile)); len(fields) > 0 {
		h.PID, _ = strconv.Atoi(fields[0]) // zero stands for an unknown pid
	}
	h.DataDir = readText(run, OwnerFile)
	if r, err := ReadRecord(h.DataDir); h.DataDir != "" && err == nil {
		h.Node = r.Node
	}
	return h, true
}

func readText(dir, file string) string {
	b, _ := os.ReadFile(filepath.Join(dir, file)) // a file that can't be read counts as empty
	return strings.TrimSpace(string(b))
}

// answerTimeout bounds a look at one socket. A local connection takes no time.
const answerTimeout = time.Second

// answers reports whether a process listens at a socket, even if it's too busy to accept.
func answers(socket string) bool {
	c, err := (&net.Dialer{Timeout: answerTimeout}).Dial("unix", socket)
	if err == nil {
		_ = c.Close() // nothing was sent
		return true
	}
	return errors.Is(err, syscall.EAGAIN) || errors.Is(err, os.ErrDeadlineExceeded)
}

// list joins the names of at most eight hosts, as in "a; b; and 3 more".
func list(hosts []Host) string {
	const most = 8
	var parts []string
	for _, h := range hosts[:min(len(hosts), most)] {
		parts = append(parts, h.String())
	}
	text := strings.Join(parts, "; ")
	if more := len(hosts) - most; more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return text
}
