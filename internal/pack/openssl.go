package pack

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// openSSLFolder matches the text that `openssl version -d` prints.
var openSSLFolder = regexp.MustCompile(`OPENSSLDIR: "([^"\x00]+)"`)

// detachOpenSSL empties the name of the folder in which a copy's OpenSSL looks for its configuration. conda has written
// its own folder there. A Python that is started with -S skips startup.py, and now looks for /openssl.cnf, which
// only root can make. The library keeps its size, so the copy counts as whole.
func detachOpenSSL(ctx context.Context, dir string) error {
	libraries, _ := fs.Glob(os.DirFS(dir), PythonFolder+"/lib/libcrypto.so*") // the pattern is valid
	for _, name := range libraries {
		library, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		found := openSSLFolder.FindSubmatch(library)
		if found == nil {
			continue
		}
		folder := string(found[1]) + "\x00"
		if !bytes.Contains(library, []byte(folder)) { // It's empty already.
			continue
		}
		if err := provide(ctx, dir, name, strings.ReplaceAll(string(library), folder, "\x00"+folder[1:])); err != nil {
			return err
		}
	}
	return nil
}
