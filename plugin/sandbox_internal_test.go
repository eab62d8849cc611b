//go:build linux

package plugin

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestReadablePathMayNotOverlapWithTheHosts(t *testing.T) {
	t.Parallel()
	top := t.TempDir()
	data := filepath.Join(top, "data")
	if err := os.Mkdir(data, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(data, filepath.Join(top, "link")); err != nil {
		t.Fatal(err)
	}
	policy := sandbox.Policy{Closed: []string{data}, Code: []string{top, data + "/bundles/1"}}
	for path, isAllowed := range map[string]bool{
		"/": false, top: false, data: false, data + "/tokens": false, top + "/link": false, "/proc/1": false, "/dev/shm": false,
		top + "/snakepit-scratch-A/files": false, top + "/database": true, data + "/bundles/1/prices": true, data + "/bundles/2": false,
	} {
		if err := checkReadable(path, policy); (err == nil) != isAllowed {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestDebuggersPortIsRefusedForASandbox(t *testing.T) {
	t.Parallel()
	spec := driver.Spec{Settings: driver.WorkerSettings{Sandbox: "{}"}}
	for debugger, isAllowed := range map[string]bool{"5678": false, "/run/terminal.sock": true, "": true} {
		l := &Launcher{cfg: Config{Debugger: debugger}}
		if _, err := l.policyOf(spec); (err == nil) != isAllowed {
			t.Errorf("%q: %v", debugger, err)
		}
	}
}

func TestPolicyThatWouldLimitLessThanItSaysIsRefused(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{`{"memroy": 1}`, `{"memory": -1}`, `{"processes": -1}`} {
		if _, err := (&Launcher{}).policyOf(driver.Spec{Settings: driver.WorkerSettings{Sandbox: policy}}); err == nil {
			t.Errorf("%s is accepted", policy)
		}
	}
}

func TestOutputOfAConfinedWorkerDrivesNoTerminal(t *testing.T) {
	t.Parallel()
	var terminal bytes.Buffer
	out := &toolOutput{shared: &sharedOutput{to: &terminal}, log: &workerLog{isUntrusted: true}}
	_, _ = out.Write([]byte("a\x1b[2Jb\n"))
	if got := terminal.String(); got != "a [2Jb\n" {
		t.Errorf("got %q", got)
	}
}

// FuzzDescription reads any answer to Describe. What it takes is within the bounds, and safe to print.
func FuzzDescription(f *testing.F) {
	seed, err := proto.Marshal(&snakepitv1.DescribeResponse{Adapter: "a\x1b", Slots: 1 << 30, Tools: []*snakepitv1.Tool{{Name: "add", InputSchema: "{}"}}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		var r snakepitv1.DescribeResponse
		if proto.Unmarshal(data, &r) != nil {
			return
		}
		d, err := descriptionOf(&r)
		if err != nil {
			return
		}
		hasRoom := d.Slots >= 1 && d.Slots <= maxSlots && d.BatchSlots < d.Slots
		if !hasRoom || d.Sandbox != "" || strings.ContainsFunc(d.Adapter+d.SDK+d.Runtime, names.DrivesTerminal) {
			t.Errorf("got %+v", d)
		}
		for _, tool := range d.Tools {
			if !names.Valid(tool.Name) || len(tool.Description) > maxDescription || tool.Timeout < 0 {
				t.Errorf("got %+v", tool)
			}
		}
	})
}
