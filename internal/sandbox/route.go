package sandbox

import (
	"hash/crc32"
	"os"
	"path"
	"slices"
	"strings"
)

// maxLinks is the kernel's limit.
const maxLinks = 40

// route is the way of a path: the links that it follows and the folders that it leaves by "..", and last its name without
// links. A sandbox with namespaces has only these names, so it may not find the same file by another way.
type route []string

func routeOf(name string) (found route) {
	here, rest := "/", strings.Split(name, "/")
	for links := 0; len(rest) > 0 && links < maxLinks; {
		if rest[0] == ".." {
			found = append(found, here)
		}
		next := path.Join(here, rest[0])
		rest = rest[1:]
		to, err := os.Readlink(next)
		if err != nil {
			here = next
			continue
		}
		found = append(found, next)
		links++
		if path.IsAbs(to) {
			here = "/"
		}
		rest = slices.Concat(strings.Split(to, "/"), rest)
	}
	return append(found, here)
}

func (r route) sum() uint32 { return crc32.ChecksumIEEE([]byte(strings.Join(r, "\x00"))) }

// holds reports whether name lies below the end of r.
func (r route) holds(name string) bool { return len(r) > 0 && isBelow(name, r[len(r)-1]) }
