package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

func TestStandInsAnswerAndShowTheirCalls(t *testing.T) {
	t.Parallel()
	args, err := snakepit.EncodeArgs(map[string]any{"word": "a\x1b[2J"})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		json bool
		want string
	}{
		{false, `heard {"word":"a\u001b[2J"}` + "\n"},
		{true, `{"host_tool":"heard","arguments":{"word":"a\u001b[2J"}}` + "\n"},
	} {
		p, stderr := bareProgram()
		if c.json {
			p.opts.output = outputJSON
		}
		tools, err := p.standInTools([]string{"quiet", `heard={"n": [1]}`})
		if err != nil || len(tools) != 2 {
			t.Fatalf("%v, %v", tools, err)
		}
		answer, err := tools[1].Func(t.Context(), args)
		var got map[string][]int
		if err != nil || values.Decode(answer, &got) != nil || len(got["n"]) != 1 || stderr.String() != c.want {
			t.Errorf("%v, %v, stderr %q; want %q", got, err, stderr, c.want)
		}
		if answer, err := tools[0].Func(t.Context(), args); err != nil || !bytes.Equal(answer, []byte{0xc0}) {
			t.Errorf("without a value: %x, %v; want null", answer, err)
		}
	}
}

func TestStandInsAreOfferedBeforeTheCall(t *testing.T) {
	t.Parallel()
	h := &fakeHost{tools: fixedTools(), give: pack(t, 1)}
	if o := runOn(t, h, "call", "train", "--host-tool", "heard=1", "--host-tool", "seen"); o.code != 0 || len(h.offered) != 2 || len(h.calls) != 1 {
		t.Errorf("exit %d, %s, %d offered", o.code, o.stderr, len(h.offered))
	}
	h = &fakeHost{tools: fixedTools(), offerErr: errdefs.New(errdefs.Exists, "there already")}
	if o := runOn(t, h, "call", "train", "--host-tool", "heard=1"); o.code != 1 || !strings.Contains(o.stderr, "there already") || len(h.calls) != 0 {
		t.Errorf("exit %d, %s, %d calls", o.code, o.stderr, len(h.calls))
	}
	h = &fakeHost{tools: append(fixedTools(), snakepit.Tool{Name: "heard"})}
	if o := runOn(t, h, "call", "train", "--host-tool", "heard=1"); o.code != 1 || !strings.Contains(o.stderr, "offers the host tool heard") || len(h.offered) != 0 {
		t.Errorf("beside the real tool: exit %d, %s, %d offered", o.code, o.stderr, len(h.offered))
	}
	for flag, want := range map[string]string{"heard={": "JSON", "=1": "want the function's name", "a b": "want the function's name", "heard=": "unexpected end"} {
		h := &fakeHost{}
		if o := runOn(t, h, "call", "f", "--host-tool", flag); o.code != 2 || !strings.Contains(o.stderr, want) || len(h.calls) != 0 {
			t.Errorf("%q: exit %d, %s; want %q", flag, o.code, o.stderr, want)
		}
	}
}
