package pack

import (
	"cmp"
	"context"
	_ "embed"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
)

//go:embed startup.py
var startupModule string

// lastVariable tells startup.py which entries of PYTHONPATH come after the pack's packages.
const lastVariable = adaptercode.AddedPrefix + "LAST"

// addStartup lets each start of the Python in a copy run startup.py. The host writes it, so a pack of any age gets it.
// Python reads .pth files by the order of their names, and each may import from sys.path or extend it.
func (m Manifest) addStartup(ctx context.Context, dir string) error {
	const orderPath = "import _snakepit_pack; _snakepit_pack.order_path()"
	first := orderPath
	if m.Python.Included {
		first += "; _snakepit_pack.start_openssl()"
	}
	startup := [][2]string{{"_snakepit_pack.py", startupModule}, {"00-snakepit.pth", first + "\n"}, {"zz-snakepit.pth", orderPath + "\n"}}
	// A tool may also start the interpreter by its real path, outside the virtual environment.
	ofEnvironment, _ := fs.Glob(os.DirFS(dir), "lib/python3*") // both patterns are valid
	ofPython, _ := fs.Glob(os.DirFS(dir), PythonFolder+"/lib/python3*")
	for _, lib := range append(ofEnvironment, ofPython...) {
		for _, file := range startup {
			if err := provide(ctx, dir, filepath.Join(lib, "site-packages", file[0]), file[1]); err != nil {
				return err
			}
		}
	}
	return nil
}

// Variables returns what the workers get after [Cache.Unpack] has given the copy dir. env is the knob of that name.
//
// Most keep the pack's Python from looking in the folder where it was installed. On this machine that folder is
// missing, or belongs to someone else. The host's own values stay, and the machine's certificates and time zones come
// before those of the copy. The order is a part of the workers' digests.
func (f *File) Variables(dir string, env map[string]string, inSandbox bool) []string {
	last := lastVariable + "=" + lastEntries(dir, env["PYTHONPATH"])
	if !f.Python.Included {
		return []string{last}
	}
	ofHostOr := func(name, value string) string { return name + "=" + cmp.Or(os.Getenv(name), value) }
	openSSL := ofHostOr("OPENSSL_CONF", os.DevNull)
	_, ofHost := os.LookupEnv("OPENSSL_CONF")
	_, ofKnob := env["OPENSSL_CONF"]
	// startup.py sets it for the pack's Python alone. But no program in a sandbox can read the machine's configuration.
	if f.hasStartup && !ofHost && !ofKnob && !inSandbox {
		openSSL = adaptercode.FormerPrefix + openSSL
	}
	return []string{
		openSSL,
		"PYTHONHOME=", // It's meant for another Python.
		ofHostOr("PYTHONTZPATH", "/usr/share/zoneinfo:"+filepath.Join(dir, TimeZones)),
		ofHostOr("SSL_CERT_DIR", "/etc/ssl/certs"),
		ofHostOr("SSL_CERT_FILE", cmp.Or(SystemCertificates(), filepath.Join(dir, Certificates))),
		last,
	}
}

// lastEntries returns the host's PYTHONPATH as sys.path has it, without the entries that the knob or the copy has too.
func lastEntries(dir, ofKnob string) string {
	first := filepath.SplitList(ofKnob)
	var last []string
	for _, entry := range filepath.SplitList(os.Getenv("PYTHONPATH")) {
		path, err := filepath.Abs(entry)
		isSame := func(other string) bool { return filepath.Clean(other) == path }
		if err == nil && entry != "" && !isInside(path, dir) && !slices.ContainsFunc(first, isSame) {
			last = append(last, path)
		}
	}
	return strings.Join(last, string(filepath.ListSeparator))
}

func isInside(path, dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }
