//go:build integration && linux

package integration_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testdisk"
)

type finding struct{ Check, Status, Found, Hint string }

// doctor runs the command after the shell's commands in before, and returns its failed checks.
func (p *place) doctor(t *testing.T, before, args string) []finding {
	t.Helper()
	out := p.shell(t, before+"\nsnakepit doctor -o json "+args+" 2> /dev/null; echo $?")
	report, code := out[:max(len(out)-2, 0)], out[max(len(out)-2, 0):]
	failed := slices.DeleteFunc(decode[[]finding](t, report), func(f finding) bool { return f.Status != "failed" })
	if (code == "0\n") != (len(failed) == 0) {
		t.Errorf("exit code %q with %+v", code, failed)
	}
	return failed
}

func TestDoctorFindsEachFault(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { taken.Close() })
	const tls = "--set http_listen=0 --set http_tls_cert=c.pem --set http_tls_key=c.pem"
	long := strings.Repeat("x", 100)
	for name, tt := range map[string]struct{ before, args, check, found string }{
		"an unknown knob":      {"", "--set pool_sise=1", "configuration", "pool_size"},
		"an open folder":       {"mkdir -m 777 snakepit", "--fix", "sockets", "snakepit"},
		"a long socket":        {"", "--set socket=$PWD/" + long, "sockets", "too long"},
		"a file as data":       {"touch file", "--data-dir file/data", "data directory", "no folder"},
		"few files":            {"ulimit -n 128", "--set pool_size=100", "limits", "open files"},
		"a clock that is back": {"mkdir data; touch -d tomorrow data/ledger.db", "--data-dir data", "clock", "before"},
		"few GPUs":             {"", "--set gpus_per_worker=8 --set pool_size=16", "gpus", "128 needed"},
		"a taken port":         {"", "--set http_listen=" + taken.Addr().String(), "ports", "in use"},
		"no certificate":       {"mkdir tls; echo text > tls/ca.pem", "--set tls_dir=tls --set cluster_listen=127.0.0.1:0", "certificates", "no certificate"},
		"an old certificate":   {"echo " + quote(expiredCertificate(t)) + " > c.pem", tls, "certificates", "valid only"},
		"a peer that is down":  {"", "--set cluster_listen=127.0.0.1:0 --set join=" + program.FreeAddress(t), "peers", "refused"},
		"no Python":            {"", "--set python=/bin/false", "interpreter", "no Python"},
		"no environment":       {"", "--set packages=six --set environment_dir=none", "environment", "isn't built"},
		"a broken project":     {"echo [ > pyproject.toml", "", "environment", "pyproject.toml"},
		"no SDK":               {"python -m venv --without-pip bare", "--set python=bare", "sdk", "SDK"},
		"a broken adapter":     {"echo 1/0 > tools.py", "tools.py", "adapter", "ZeroDivisionError"},
		"a full disk":          {"", "--data-dir disk", "disk", "free at"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			if p.useOurEnvironment(t); tt.check == "disk" {
				testdisk.Mount(t, filepath.Join(p.dir, "disk"), "1m")
			}
			failed := p.doctor(t, tt.before, tt.args)
			if !slices.ContainsFunc(failed, func(f finding) bool {
				return f.Check == tt.check && strings.Contains(f.Found, tt.found) && f.Hint != ""
			}) {
				t.Errorf("got %+v, want %s with %q and a hint", failed, tt.check, tt.found)
			}
		})
	}
}

func TestDoctorFixesWhatIsSafe(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.useUV(t)
	if failed := p.doctor(t, "mkdir -m 755 snakepit; echo six > requirements.txt", "--fix"); len(failed) > 0 {
		t.Errorf("left: %+v", failed)
	}
	if st, err := os.Stat(p.dir + "/snakepit"); err != nil || st.Mode().Perm() != 0o700 || len(p.environments()) != 1 {
		t.Errorf("the folder is %v (%v), and the environments are %v", st, err, p.environments())
	}
}

// expiredCertificate is followed by its key.
func expiredCertificate(t *testing.T) string {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(rand.Reader)
	c := &x509.Certificate{NotBefore: time.Now().Add(-48 * time.Hour), NotAfter: time.Now().Add(-24 * time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, public, private)
	if err != nil {
		t.Fatal(err)
	}
	key, _ := x509.MarshalPKCS8PrivateKey(private)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
}
