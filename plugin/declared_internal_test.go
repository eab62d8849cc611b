package plugin

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestSDKIsOutdatedOnlyIfResultsDifferFromWhatTheKnobsAsk(t *testing.T) {
	t.Parallel()
	records := []*snakepitv1.Tool{{OutputSchema: `{"properties":{}}`}}
	for name, tt := range map[string]struct {
		declares, knowsWhole, whole bool
		want                        string
	}{
		"it can't filter":                  {want: "too old to filter"},
		"it can't filter, and needn't":     {whole: true},
		"it filters":                       {declares: true},
		"it filters, although it mustn't":  {declares: true, whole: true, want: "too old for filter_results=false"},
		"it filters only where it's asked": {declares: true, knowsWhole: true, whole: true},
	} {
		r := &snakepitv1.DescribeResponse{Runtime: "cpython", Tools: records, DeclaresResults: tt.declares, KnowsWholeResults: tt.knowsWhole}
		if got := outdatedSDK(r, driver.WorkerSettings{WholeResults: tt.whole}); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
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

func TestRunningWorkerOfTheLastReleaseKeepsItsDefaultsForResults(t *testing.T) {
	t.Parallel()
	on := resultKnobs{strict: true, check: true}
	for name, tt := range map[string]struct {
		sdk                   string
		isSurvivor, isDefault bool
		want                  resultKnobs
	}{
		"it runs on":              {"1.1.0", true, true, resultKnobs{}},
		"the operator has chosen": {"1.1.0", true, false, on},
		"it's new":                {"1.1.0", false, true, on},
		"it has this version":     {"1.2.0", true, true, on},
	} {
		settings := driver.WorkerSettings{StrictResults: true, CheckResults: true, DefaultStrict: tt.isDefault, DefaultCheck: tt.isDefault}
		s := &startup{spec: driver.Spec{Settings: settings}, isSurvivor: tt.isSurvivor}
		if got := s.resultKnobs(driver.Description{SDK: tt.sdk}); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
