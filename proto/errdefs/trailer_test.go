package errdefs_test

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// trailerSize is what gRPC makes of a status: the text percent-encoded, the details in base64.
func trailerSize(err error) int {
	st := status.Convert(err)
	n := (proto.Size(st.Proto())*4 + 2) / 3
	for _, c := range []byte(st.Message()) {
		if c < ' ' || c > '~' || c == '%' {
			n += 2
		}
		n++
	}
	return n
}

// longError has size bytes of text in each field.
func longError(unit string, size int) *errdefs.Error {
	text := func(mark string) string { return mark + strings.Repeat(unit, size/len(unit)) }
	var traceback strings.Builder
	for i := range size / 40 {
		fmt.Fprintf(&traceback, "  File \"t.py\", line %d, in %s\n", i, unit)
	}
	traceback.WriteString("ValueError: " + text("m"))
	return &errdefs.Error{
		Reason: errdefs.PythonException, Message: text("ValueError: "), MayHaveRun: true, Path: text("$"), Hint: text("try "),
		Where:     errdefs.Where{Node: text("n"), Pool: text("p"), Worker: text("w"), Session: text("s"), Tool: text("t"), Call: text("c")},
		Exception: &errdefs.Exception{Type: "ValueError", Bases: []string{"Exception", text("b")}, Message: text("m"), Traceback: traceback.String(), Notes: []string{"first note", text("n")}},
		Exit:      &errdefs.Exit{Code: 1, Stderr: []string{text("o"), "the last output"}},
	}
}

func TestAnErrorOfAnySizeFitsTheTrailersOfAnyClient(t *testing.T) {
	t.Parallel()
	for _, unit := range []string{"x", "é", "語", "%", "\n", "🐍"} {
		for _, size := range []int{100, 700, 2000, 16 << 10, 1 << 20} {
			sent := errdefs.ToStatus(longError(unit, size))
			if n := trailerSize(sent); n > 7<<10 {
				t.Errorf("%d bytes of %q in each field make trailers of %d bytes", size, unit, n)
			}
			got := errdefs.Of(errdefs.FromStatus(sent))
			x := got.Exception
			if got.Reason != errdefs.PythonException || !got.MayHaveRun || !strings.HasPrefix(got.Message, "ValueError: "+unit) || x == nil {
				t.Fatalf("%d bytes of %q: got %v", size, unit, got)
			}
			if x.Type != "ValueError" || x.Bases[0] != "Exception" || x.Notes[0] != "first note" || !strings.Contains(x.Traceback, "\nValueError: m"+unit) {
				t.Errorf("%d bytes of %q: got the exception %+v", size, unit, x)
			}
			if size > 2000 && (!strings.HasSuffix(got.Message, " bytes cut)") || !strings.Contains(x.Traceback, " bytes cut) …\n") || strings.Count(x.Traceback, "\n  File ") < 5) {
				t.Errorf("%d bytes of %q: got the message %q and the traceback %q", size, unit, got.Message, x.Traceback)
			}
			if !utf8.ValidString(got.Message + x.Traceback + got.Where.Tool) {
				t.Errorf("%d bytes of %q are cut within a character", size, unit)
			}
		}
	}
}

func TestAClientThatAsksGetsTheWholeError(t *testing.T) {
	t.Parallel()
	want := longError("語", 16<<10)
	out, _ := metadata.FromOutgoingContext(errdefs.AskForWhole(t.Context()))
	asked := metadata.NewIncomingContext(t.Context(), out)
	got := errdefs.Of(errdefs.FromStatus(errdefs.ToStatusFor(asked, want)))
	if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(errdefs.Error{})); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if n := trailerSize(errdefs.ToStatusFor(t.Context(), want)); n > 7<<10 {
		t.Errorf("one that doesn't ask gets trailers of %d bytes", n)
	}
	if n := trailerSize(errdefs.ToStatusFor(asked, longError("語", 1<<20))); n > errdefs.MaxHeaderList {
		t.Errorf("the whole error has trailers of %d bytes, more than any client takes", n)
	}
}
