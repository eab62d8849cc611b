//go:build integration && linux

package integration_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
)

func TestWhatAPlainUserMayNotDoIsRefusedByItsKnob(t *testing.T) {
	t.Parallel()
	u := newPlainUser(t)
	lowest, _ := os.ReadFile("/proc/sys/net/ipv4/ip_unprivileged_port_start")
	for name, c := range map[string]struct{ knobs, want string }{
		"a data directory that can't be made":    {"data_dir=/usr/data", "knob data_dir"},
		"a data directory that can't be entered": {"data_dir=CLOSED", "knob data_dir"},
		"environments":                           {"packages=six environment_dir=CLOSED/new", "knob environment_dir"},
		"requirements":                           {"requirements=CLOSED/requirements.txt", "knob requirements"},
		"certificates":                           {"cluster_listen=127.0.0.1:0 tls_dir=CLOSED", "knob tls_dir"},
		"a secret":                               {"cluster_listen=127.0.0.1:0 cluster_secret_file=CLOSED/secret", "knob cluster_secret_file"},
		"a low port for HTTP":                    {"http_listen=1", "knob http_listen"},
		"a low port for health":                  {"health_listen=1", "knob health_listen"},
		"a low port for the cluster":             {"cluster_listen=127.0.0.1:1", "knob cluster_listen"},
		"a foreign group":                        {"socket=s socket_mode=0600 socket_group=64998", "knob socket_group"},
		"a PID namespace":                        {"isolation=pidns", "isolation: pidns needs root"},
	} {
		if strings.Contains(name, "low port") && strings.TrimSpace(string(lowest)) == "0" {
			continue // This system gives every port to every user.
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := u.newPlace(t)
			closed := filepath.Join(p.dir, "closed")
			if err := os.Mkdir(closed, 0); err != nil {
				t.Fatal(err)
			}
			args := []string{"serve", p.adapter(t, "folders.py"), "--workers", "1", "--set", "python=" + u.Python}
			for knob := range strings.FieldsSeq(strings.ReplaceAll(c.knobs, "CLOSED", closed)) {
				args = append(args, "--set", knob)
			}
			if o := p.run(t, args...); o.code == 0 || !strings.Contains(o.stderr, c.want) {
				t.Errorf("got %+v, want %q", o, c.want)
			}
		})
	}
}

func TestDataDirectoryOpensAlthoughItNamesAnotherUsersRunFolder(t *testing.T) {
	t.Parallel()
	p := newPlainUser(t).newPlace(t)
	data := p.unpackData(t, "format1.zip") // its ledger names a folder in root's /run/snakepit
	if os.Getuid() == 0 {
		if err := os.MkdirAll("/run/snakepit", 0o700); err != nil { // as every host of root does
			t.Fatal(err)
		}
	}
	p.serve(t, p.adapter(t, "node.py"), "--workers", "1", "--data-dir", data)
	if got := p.must(t, "call", "--data-dir", data, "read", "--session", "b"); !strings.Contains(got, "other") {
		t.Errorf("the session has %s", got)
	}
}

func TestFaultInAReadOnlyFolderIsNoMissingRight(t *testing.T) {
	t.Parallel()
	u := newPlainUser(t)
	p := u.newPlace(t)
	certificates := filepath.Join(p.dir, "tls")
	if err := os.Mkdir(certificates, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"ca.pem", "node.pem", "node-key.pem"} {
		if err := os.WriteFile(filepath.Join(certificates, name), []byte("damaged"), 0o444); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chmod(certificates, 0o555); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Chmod(certificates, 0o755) })
	o := p.run(t, "serve", p.adapter(t, "folders.py"), "--set", "python="+u.Python, "--cluster-listen", "127.0.0.1:0", "--tls-dir", certificates)
	if o.code == 0 || !strings.Contains(o.stderr, certificates) || strings.Contains(o.stderr, "can't write") {
		t.Errorf("got %+v, want the fault of the certificates", o)
	}
}

func TestClientsDialNoSocketInAFolderThatAnotherUserHasTakenOver(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("it needs root, to make a folder of another user")
	}
	p := newPlace(t)
	base, err := os.MkdirTemp("/tmp", "snakepit-0-") //nolint:usetesting // only such a folder is shared
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(base) })
	if err := os.Chown(base, 64998, 64998); err != nil {
		t.Fatal(err)
	}
	p.write(t, "host.json", `{"pid": 1, "socket": "`+base+`/run/api.sock"}`)
	if o := p.run(t, "status", "--data-dir", p.dir); o.code == 0 || !strings.Contains(o.stderr, "is now another user's") {
		t.Errorf("the command gives %+v", o)
	}
	const find = "import sys; from snakepit.client import Client; Client(data_dir=sys.argv[1]).call('count')"
	if out, _ := exec.CommandContext(t.Context(), program.Python(t), "-c", find, p.dir).CombinedOutput(); !strings.Contains(string(out), "is now another user's") {
		t.Errorf("Python's client gives %s", out)
	}
}
