package client

import (
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestAddressesAreWhatGRPCReadsAsThePathsThatWereMeant(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]string{
		"/run/x.sock":                  "/run/x.sock",
		"unix:/run/x.sock":             "/run/x.sock",
		"unix:///run/x.sock":           "/run/x.sock",
		"/run/a #1? 100%41.sock":       "/run/a #1? 100%41.sock",
		"unix:/run/a #1?.sock":         "/run/a #1?.sock",
		"unix:///run/a%20%2C%2541":     "/run/a ,%41",
		"unix:/run/100%.sock":          "/run/100%.sock",
		"unix:/run/a%20%231%3F%2C.so,": "/run/a #1?,.so",
	} {
		got := splitAddresses(target)
		if len(got) != 1 {
			t.Errorf("%s: %q", target, got)
			continue
		}
		if u, err := url.Parse(got[0]); err != nil || u.Path != want {
			t.Errorf("%s is %s, which gRPC reads as %q, %v", target, got[0], u.Path, err)
		}
	}
	several := []string{"unix:/a.sock", "unix:/b.sock", "node:7070"}
	if got := splitAddresses("/a.sock, unix:///b.sock,node:7070,/a.sock"); !slices.Equal(got, several) {
		t.Errorf("got %q, want %q", got, several)
	}
	if got := address("unix-abstract:x"); got != "unix-abstract:x" {
		t.Errorf("an abstract socket is %s", got)
	}
}

func TestASocketWithACommaInItsPathIsOneAddress(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("/tmp", "sp,") //nolint:usetesting // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket := filepath.Join(dir, "api.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if got := splitAddresses(socket); len(got) != 1 {
		t.Errorf("%s is %q", socket, got)
	}
}
