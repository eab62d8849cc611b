package plugin

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestSDKIsOutdatedOnlyIfResultsDifferFromWhatTheKnobsAsk(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		declares bool
		settings driver.WorkerSettings
		want     string
	}{
		"it can't check":              {settings: driver.WorkerSettings{CheckResults: true}, want: "have no effect"},
		"it has no aliases":           {settings: driver.WorkerSettings{ResultAliases: true}, want: "have no effect"},
		"it can't check, and needn't": {settings: driver.WorkerSettings{CheckResults: true, DefaultCheck: true}},
		"it checks":                   {declares: true, settings: driver.WorkerSettings{CheckResults: true}},
	} {
		r := &snakepitv1.DescribeResponse{Runtime: "go", DeclaresResults: tt.declares}
		if got := outdatedSDK(r, tt.settings); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestOnlyAPythonSDKWithoutTheEditionIsRefused(t *testing.T) {
	t.Parallel()
	for i, tt := range []struct {
		runtime   string
		follows   uint32
		isRefused bool
	}{
		{"cpython", 0, true},
		{"cpython", 1, true},
		{"cpython", 2, false},
		{"go", 0, false},
	} {
		err := checkEdition(&snakepitv1.DescribeResponse{Runtime: tt.runtime, Edition: tt.follows})
		if (err != nil) != tt.isRefused {
			t.Errorf("%d: %v", i, err)
		}
	}
}
