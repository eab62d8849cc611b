//go:build integration && linux

package integration_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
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
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if strings.Contains(name, "low port") && strings.TrimSpace(string(lowest)) == "0" {
				t.Skip("this system gives every port to every user")
			}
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
