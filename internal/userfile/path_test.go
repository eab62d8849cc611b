package userfile_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/userfile"
)

func TestALeadingTildeIsTheHomeFolder(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{
		"~": "/h/ada", "~/": "/h/ada", "~/state": "/h/ada/state", "~/a b/../c": "/h/ada/c",
		"": "", "/x": "/x", "./~/x": "./~/x", "a/~": "a/~", "~notes.txt": "~notes.txt",
	} {
		if got, err := userfile.Expand(path, "/h/ada"); err != nil || got != want {
			t.Errorf("%q is %q, %v; want %q", path, got, err, want)
		}
	}
}

func TestAnotherUsersHomeIsRefusedWithTheReason(t *testing.T) {
	t.Parallel()
	if _, err := userfile.Expand("~bob/x", "/h/ada"); err == nil || !strings.Contains(err.Error(), "./~bob/x for a folder that is called ~bob") {
		t.Errorf("got %v", err)
	}
	if path, err := userfile.ExpandFolder("~bob", "/h/ada"); err == nil {
		t.Errorf("a folder ~bob is %q", path)
	}
	if path, err := userfile.ExpandFolder("~", "/h/ada"); err != nil || path != "/h/ada" {
		t.Errorf("a folder ~ is %q, %v", path, err)
	}
	if _, err := userfile.Expand("~/x", ""); err == nil || !strings.Contains(err.Error(), "HOME isn't set") {
		t.Errorf("without a home: %v", err)
	}
}

func TestHomeIsTheVariableOfEitherSystem(t *testing.T) {
	t.Parallel()
	for want, env := range map[string]map[string]string{"/a": {"HOME": "/a", "USERPROFILE": `C:\b`}, `C:\b`: {"USERPROFILE": `C:\b`}, "": {}} {
		if got := userfile.Home(func(name string) string { return env[name] }); got != want {
			t.Errorf("%v: %q, want %q", env, got, want)
		}
	}
}
