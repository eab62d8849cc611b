package crashes_test

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/crashes"
)

func TestTheLatestHundredReportsAreKept(t *testing.T) {
	dir := t.TempDir()
	for i := range 120 {
		if err := crashes.Write(dir, crashes.Report{At: time.Unix(int64(i), 0), PID: i, Calls: make([]crashes.Call, 1000)}); err != nil {
			t.Fatal(err)
		}
	}
	all, err := crashes.Read(dir)
	if err != nil || len(all) != 100 || all[0].PID != 119 || all[99].PID != 20 || len(all[0].Calls) != 64 {
		t.Errorf("%d reports, %v", len(all), err)
	}
}
