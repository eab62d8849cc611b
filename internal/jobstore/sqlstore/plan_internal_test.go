package sqlstore

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func micros(t *testing.T, text string) int64 {
	t.Helper()
	parsed, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t.Fatal(err)
	}
	return parsed.UnixMicro()
}

func TestCronLineHoldsAcrossBothChangesOfDaylightSavingTime(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ line, zone, from, want string }{
		{"0 3 * * *", "Europe/Berlin", "2027-03-27T00:00:00Z", "03-27 03:00+01, 03-28 03:00+02, 03-29 03:00+02"},
		{"0 3 * * *", "Europe/Berlin", "2027-10-30T00:00:00Z", "10-30 03:00+02, 10-31 03:00+01, 11-01 03:00+01"},
		{"30 2 * * *", "Europe/Berlin", "2027-03-27T00:00:00Z", "03-27 02:30+01, 03-28 03:30+02, 03-29 02:30+02"},
		{"30 2 * * *", "Europe/Berlin", "2027-10-30T00:00:00Z", "10-30 02:30+02, 10-31 02:30+02, 11-01 02:30+01"},
		{"30 1 * * *", "America/New_York", "2027-11-06T12:00:00Z", "11-07 01:30-04, 11-08 01:30-05, 11-09 01:30-05"},
		{"30 * * * *", "Europe/Berlin", "2027-10-31T00:00:00Z", "10-31 02:30+02, 10-31 02:30+01, 10-31 03:30+01"},
		{"30 * * * *", "Europe/Berlin", "2027-03-28T00:00:00Z", "03-28 01:30+01, 03-28 03:30+02, 03-28 04:30+02"},
		{"@daily", "America/Santiago", "2027-09-03T12:00:00Z", "09-04 00:00-04, 09-05 01:00-03, 09-06 00:00-03"},
		{"*/60 */24 1 */12 *", "", "2027-01-07T00:00:00Z", "01-01 00:00+00, 01-01 00:00+00, 01-01 00:00+00"},
		{"0 0 29 2 */7", "", "2027-01-07T00:00:00Z", "02-29 00:00+00, 02-29 00:00+00, 02-29 00:00+00"},
		{"*/90 3 * * *", "", "2027-01-07T00:00:00Z", "01-07 03:00+00, 01-08 03:00+00, 01-09 03:00+00"},
		{" 0  0 13 * FRI\n", "", "2027-01-07T00:00:00Z", "01-08 00:00+00, 01-13 00:00+00, 01-15 00:00+00"},
	} {
		p, err := planOf(jobstore.New{Plan: jobwire.Submission{Cron: c.line, Zone: c.zone}}, micros(t, c.from))
		if err != nil {
			t.Fatal(err)
		}
		zone, _ := time.LoadLocation(c.zone)
		var runs []string
		for due := p.First; len(runs) < 3; due = p.after(due) {
			runs = append(runs, time.UnixMicro(due).In(zone).Format("01-02 15:04-07"))
		}
		if got := strings.Join(runs, ", "); got != c.want {
			t.Errorf("%q in %s: %s, want %s", c.line, c.zone, got, c.want)
		}
	}
}

func TestRandomRangeOfACronLineIsPickedOnce(t *testing.T) {
	t.Parallel()
	minutes := map[int]bool{}
	for range 200 {
		p, err := planOf(jobstore.New{Plan: jobwire.Submission{Cron: "10~12 ~ * * Mon~tue"}}, micros(t, "2027-01-07T00:00:00Z"))
		first := time.UnixMicro(p.First).UTC()
		if err != nil || first.Weekday() < time.Monday || first.Weekday() > time.Tuesday || p.after(p.First) != first.AddDate(0, 0, 7).UnixMicro() {
			t.Fatalf("%+v first runs at %s; %v", p, first, err)
		}
		minutes[first.Minute()] = true
	}
	if len(minutes) != 3 || !minutes[10] || !minutes[12] {
		t.Errorf("the minutes are %v", minutes)
	}
}

func TestMissedRunsOfAnIntervalAreSkipped(t *testing.T) {
	t.Parallel()
	p := plan{First: 1000, Every: 100}
	if got := []int64{p.after(1000), p.after(1099), p.after(1750)}; !slices.Equal(got, []int64{1100, 1100, 1800}) {
		t.Errorf("the next runs are at %v", got)
	}
}

func TestWrongPlanIsRefusedByItsCause(t *testing.T) {
	t.Parallel()
	const second = 1_000_000
	now := micros(t, "2027-01-04T12:00:00Z") // a Monday
	for want, s := range map[string]jobwire.Submission{
		"a time or a delay":          {At: now, After: second},
		"an interval or a cron line": {Every: second, Cron: "@daily"},
		"is for a cron line":         {Zone: "UTC"},
		"at least a second":          {Every: 1},
		"negative":                   {Timeout: -1},
		"100 years":                  {After: 1 << 62},
		"only an idempotent":         {Attempts: 2},
		"1 to 1000":                  {Attempts: 1001, Idempotent: true},
		"is wrong":                   {Cron: "0 0 3 * * *"},
		"no day that comes":          {Cron: "0 0 30 2 *"},
		"12~10":                      {Cron: "12~10 * * * *"},
		"when your program starts":   {Cron: "@reboot"},
		"no cron line":               {Cron: "@every 5m"},
		"beside the cron line":       {Cron: "CRON_TZ=UTC 0 3 * * *"},
		"no time zone":               {Cron: "@daily", Zone: "Local"},
		"unused for 26h0m0s":         {After: 26 * 3600 * second},
		"unused for 72h0m0s":         {Cron: "0 9 * * MON-FRI"},
	} {
		_, err := planOf(jobstore.New{Plan: s, SessionTTL: 25 * time.Hour, SessionLeft: 25 * time.Hour}, now)
		if errdefs.ReasonOf(err) != errdefs.InvalidArguments || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", s, err, want)
		}
	}
}
