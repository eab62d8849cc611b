package output

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit"
)

func TestWhatToolsPrintIsShownAsItComes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		pieces []string
		want   string
	}{
		{[]string{"x is 2\n"}, "x is 2\n"},
		{[]string{"a", "b"}, "ab\n"},
		{[]string{"\r 10%|█", "\r 20%|██\n"}, "\r 10%|█\r 20%|██\n"},
		{[]string{"caf\xc3", "\xa9 \xe2\x96", "\x88\n"}, "café █\n"},
		{[]string{"\x1b[31mred\a\n"}, "\uFFFD[31mred\uFFFD\n"},
	} {
		var w bytes.Buffer
		o := NewToolOutput(&w, nil)
		for _, piece := range c.pieces {
			if n, err := o.Write([]byte(piece)); n != len(piece) || err != nil {
				t.Errorf("%q: wrote %d, %v", piece, n, err)
			}
		}
		o.End()
		if w.String() != c.want {
			t.Errorf("%q is shown as %q, want %q", c.pieces, w.String(), c.want)
		}
	}
}

func TestLogRecordsAndProgressHaveLinesOfTheirOwn(t *testing.T) {
	t.Parallel()
	var w bytes.Buffer
	o := NewToolOutput(&w, nil)
	bar := &ProgressBar{w: &w, now: time.Now, width: func() int { return 80 }, live: true}
	o.Beside(bar)
	_, _ = o.Write([]byte("loading"))
	o.Log(hclog.Warn, "slow disk", "logger", "root")
	o.Log(hclog.Warn, "close has failed", "logger", "snakepit")
	_, _ = o.Write([]byte("half"))
	bar.Show(snakepit.Progress{Done: 1, Message: "one"})
	_, _ = o.Write([]byte("printed\n"))
	bar.End()
	if want := "loading\nslow disk\nsnakepit: close has failed\nhalf\n\r\x1b[K1 one\r\x1b[Kprinted\n"; w.String() != want {
		t.Errorf("got  %q\nwant %q", w.String(), want)
	}
}

func TestAToolLogHasOneEntryForEachLine(t *testing.T) {
	t.Parallel()
	var w bytes.Buffer
	l := NewToolLog(hclog.New(&hclog.LoggerOptions{Output: &w, DisableTime: true}))
	for _, piece := range []string{"one\ntw", "o\n\r 1%\r 2%\n", strings.Repeat("x", 3*maxLogLine), "last"} {
		_, _ = l.Write([]byte(piece))
	}
	l.Log(hclog.Warn, "record")
	got := strings.ReplaceAll(w.String(), strings.Repeat("x", 3*maxLogLine), "(long)")
	if want := "[INFO]  one\n[INFO]  two\n[INFO]   2%\n[INFO]  (long)\n[INFO]  last\n[WARN]  record\n"; got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
