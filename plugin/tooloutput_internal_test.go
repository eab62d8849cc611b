package plugin

import (
	"bytes"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

// printed is an output that also gets log records.
type printed struct{ bytes.Buffer }

func (p *printed) Log(level hclog.Level, message string, args ...any) {
	name, _ := args[1].(string)
	p.WriteString("<" + level.String() + " " + message + " " + name + ">")
}

func TestRecordsAreTakenOutOfWhatAWorkerPrints(t *testing.T) {
	t.Parallel()
	const record = `{"@level":"warn","@message":"slow\ndisk","@module":"root"}` + "\n"
	for in, want := range map[string]string{
		"x is 2\n":                       "x is 2\n",
		record:                           "<warn slow\ndisk root>",
		"\r 10%|█" + record + "\r 20%":   "\r 10%|█<warn slow\ndisk root>\r 20%",
		`{"@level": broken` + "\nnext\n": `{"@level": broken` + "\nnext\n",
		`{"a": 1}` + "\n{":               `{"a": 1}` + "\n{",
		`{"@level":"debug","@message":"Traceback","@module":"snakepit.start"}` + "\nx": "x",
		`{"@level":"debug","@message":"a job","@module":"snakepit.print"}` + "\nx":     "a job\nx",
		`{"@` + strings.Repeat("x", 3*maxRecord):                                       `{"@` + strings.Repeat("x", 3*maxRecord),
	} {
		for _, size := range []int{1, 7, len(in)} {
			if size == 1 && len(in) > maxRecord {
				continue // it takes long, and shows no more
			}
			to := &printed{}
			o := &toolOutput{shared: &sharedOutput{to: to}, log: &workerLog{logger: hclog.NewNullLogger()}}
			for rest := []byte(in); len(rest) > 0; rest = rest[min(size, len(rest)):] {
				_, _ = o.Write(rest[:min(size, len(rest))])
				if len(o.held) > maxRecord {
					t.Fatalf("%d bytes are held back", len(o.held))
				}
			}
			o.Close()
			if to.String() != want {
				t.Errorf("%.80q in pieces of %d is %.80q, want %.80q", in, size, to.String(), want)
			}
		}
	}
}

func TestTwoWorkersShareNoLine(t *testing.T) {
	t.Parallel()
	to := &printed{}
	shared := &sharedOutput{to: to}
	a, b := &toolOutput{shared: shared, log: &workerLog{}}, &toolOutput{shared: shared, log: &workerLog{}}
	for _, o := range []*toolOutput{a, a, b, a} {
		_, _ = o.Write([]byte("x"))
	}
	a.note("dropped")
	if want := "xx\nx\nx\ndropped\n"; to.String() != want {
		t.Errorf("got %q, want %q", to.String(), want)
	}
}

func TestACutLineOfStandardOutputSaysSo(t *testing.T) {
	t.Parallel()
	to := &printed{}
	log := &workerLog{logger: hclog.NewNullLogger()}
	log.output = &toolOutput{shared: &sharedOutput{to: to}, log: log}
	lines := &lineCutter{fn: log.stdoutLine}
	_, _ = lines.Write([]byte(strings.Repeat("x", maxLine+1) + "\nnext\n"))
	if want := strings.Repeat("x", maxLine) + " …\nnext\n"; to.String() != want {
		t.Errorf("got %d bytes that end with %q", to.Len(), to.String()[max(0, to.Len()-20):])
	}
}
