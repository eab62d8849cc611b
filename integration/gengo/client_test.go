//go:build integration && unix

package gengo_test

import (
	"flag"
	"image"
	"image/color"
	"os"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/integration/gengo/testdata/hints"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/gengo"
	"github.com/snakepit-go/snakepit/internal/slow"
)

var update = flag.Bool("update", false, "write the client in testdata/hints anew")

func start(t *testing.T, adapter string, set ...string) *embed.Host {
	t.Helper()
	sp, err := embed.Start(t.Context(), embed.Config{Adapter: adapter, Workers: 1, Serve: true, Set: append(set, "python="+program.Python(t))})
	must(t, err)
	t.Cleanup(func() { _ = sp.Close() })
	return sp
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fails(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

func TestEveryHintMakesTheRoundTripThroughAGeneratedClient(t *testing.T) {
	inside := start(t, "testdata/hints.py")
	outside, err := client.Dial(t.Context(), inside.Socket())
	must(t, err)
	t.Cleanup(func() { _ = outside.Close() })
	clientIsFresh(t, outside)
	for name, sp := range map[string]snakepit.Caller{"embedded": inside, "client": outside} {
		t.Run(name, func(t *testing.T) {
			c := hints.New(sp, snakepit.Session(name))
			must(t, c.CheckTools(t.Context()))
			fails(t, hints.New(sp, snakepit.Pool("other")).CheckTools(t.Context()), "no such tool")
			scalarsComeBack(t, c)
			containersComeBack(t, c)
			classesComeBack(t, c)
			aliasesAndSerializersApply(t, c)
			arraysComeBack(t, c)
			framesComeBack(t, c)
			zeroIsNoDefault(t, c)
			chunksGoBothWays(t, c)
			misfitsAreErrors(t, c)
			strictRefusesAnUnknownField(t, sp)
			otherFormsAreRead(t, c)
			imagesOfGoArrive(t, c)
		})
	}
}

func TestClientSeesThatResultsHaveTheirAliases(t *testing.T) {
	slow.Test(t)
	c := hints.New(start(t, "testdata/hints.py", "result_aliases=true"))
	fails(t, c.CheckTools(t.Context()), "result.full_name: the client expects it")
	got, err := c.EchoChecked(t.Context(), hints.EchoCheckedArgs{V: hints.CheckedInput{TopK: 3}})
	must(t, err)
	equal(t, got.TopK, 3)
}

func TestGeneratedClientSubmitsJobsAndReadsTheirResults(t *testing.T) {
	ctx, c := t.Context(), hints.New(startWithJobs(t), snakepit.Session("ann"), snakepit.Pool("default"))
	idOf := func(job *snakepit.Job, err error) string {
		must(t, err)
		equal(t, job.Session, "ann")
		return job.ID
	}
	whole := map[string]any{"width": 3, "owner": nil}
	id := idOf(c.AsBox_Submit(ctx, hints.AsBoxArgs{V: whole}, snakepit.Plan{}))
	box, err := c.AsBox_Result(ctx, id)
	must(t, err)
	withDefaults := hints.Box{Width: 3, Height: new(3), Limit: new(new(10)), Tags: []string{}}
	equal(t, box, withDefaults)
	_, err = c.AsBoxes_Result(ctx, id)
	fails(t, err, "calls the tool as_box, not as_boxes")
	boxes, err := c.AsBoxes_Result(ctx, idOf(c.AsBoxes_Submit(ctx, hints.AsBoxesArgs{V: whole}, snakepit.Plan{})))
	must(t, err)
	equal(t, boxes, []hints.Box{withDefaults})
	must(t, c.X3d_Result(ctx, idOf(c.X3d_Submit(ctx, snakepit.Plan{}))))
	_, err = c.AsBox_Result(ctx, idOf(c.AsBox_Submit(ctx, hints.AsBoxArgs{V: map[string]any{"width": 1}}, snakepit.Plan{})))
	fails(t, err, "missing required field `owner` at $.owner")
}

func clientIsFresh(t *testing.T, sp snakepit.Caller) {
	t.Helper()
	const path = "testdata/hints/hints.gen.go"
	tools, err := sp.Tools(t.Context())
	must(t, err)
	code, err := gengo.Write(tools, gengo.Config{Package: "hints", Jobs: true})
	must(t, err)
	if *update {
		must(t, os.WriteFile(path, code, 0o600))
	}
	old, err := os.ReadFile(path)
	must(t, err)
	equal(t, string(old), string(code))
}

func zeroIsNoDefault(t *testing.T, c *hints.Client) {
	t.Helper()
	for want, args := range map[string]hints.DefaultsArgs{
		"5 True 10 ('end',) {}":    {},
		"0 False None () {'a': 1}": {Top: new(0), On: new(false), Limit: new(*int), Stop: new([]string), Extra: map[string]int{"a": 1}},
	} {
		got, err := c.Defaults(t.Context(), args)
		must(t, err)
		equal(t, got, want)
	}
	_, err := c.Defaults(t.Context(), hints.DefaultsArgs{Extra: map[string]int{"top": 1}})
	fails(t, err, "set that field")
	_, err = c.EchoTagged(t.Context(), hints.EchoTaggedArgs{V: []hints.CatOrDog{{}}})
	fails(t, err, "set exactly one")
}

func chunksGoBothWays(t *testing.T, c *hints.Client) {
	t.Helper()
	var got []int
	for width, err := range c.Widths(t.Context(), func(yield func(hints.Box, error) bool) { yield(hints.Box{Width: 7}, nil) }) {
		must(t, err)
		got = append(got, width)
	}
	equal(t, got, []int{7})
	for width, err := range c.Widths(t.Context(), nil) {
		t.Errorf("no input gives %d, %v", width, err)
	}
}

func misfitsAreErrors(t *testing.T, c *hints.Client) {
	t.Helper()
	refused := func(v any, want string) {
		_, err := c.AsBox(t.Context(), hints.AsBoxArgs{V: v})
		fails(t, err, want)
		var last error
		for _, err := range c.AsBoxes(t.Context(), hints.AsBoxesArgs{V: v}) {
			last = err
		}
		fails(t, last, want)
	}
	refused(nil, "got `null`")
	refused(map[string]any{"Width": 1, "owner": nil}, "missing required field `width`")
	refused(map[string]any{"width": 1}, "missing required field `owner`")
	refused(map[string]any{"width": nil, "owner": nil}, "a valid integer at $.width")
	more := map[string]any{"width": 1, "owner": nil, "depth": 2}
	_, err := c.AsBox(t.Context(), hints.AsBoxArgs{V: more}, snakepit.Strict()) // The worker drops the undeclared field.
	must(t, err)
	_, err = c.EchoMatrix(t.Context(), hints.EchoMatrixArgs{V: [][]float32{{1, 2}, {3}, {4, 5, 6}}})
	fails(t, err, "invalid_arguments")
	for _, shape := range [][]int{{2, 3}, {0, 3}, {1, 1}} {
		_, err = c.Zeros(t.Context(), hints.ZerosArgs{Shape: shape})
		fails(t, err, "np.ndarray[tuple[int, int], np.dtype[np.float32]]")
	}
}

func strictRefusesAnUnknownField(t *testing.T, sp snakepit.Caller) {
	t.Helper()
	more := hints.EchoAnyArgs{V: map[string]any{"width": 1, "owner": nil, "depth": 2}}
	_, err := snakepit.Call[hints.Box](t.Context(), sp, "echo.any", more, snakepit.Strict())
	fails(t, err, "$.depth: there's no such field")
	_, err = snakepit.Call[hints.Box](t.Context(), sp, "echo.any", more)
	must(t, err)
}

func otherFormsAreRead(t *testing.T, c *hints.Client) {
	t.Helper()
	boxes, err := c.Grouped(t.Context())
	must(t, err)
	equal(t, boxes, []hints.Box{{Width: 3, Height: new(3), Limit: new(new(10)), Tags: []string{}}})
	rows, err := c.NoRows(t.Context())
	must(t, err)
	equal(t, rows, [][]float32{})
	_, err = c.AsColours(t.Context(), hints.AsColoursArgs{V: []map[string]string{{"a": "pink"}}})
	fails(t, err, "should be 'dark red' or 'green' under the key 'a'")
}

func imagesOfGoArrive(t *testing.T, c *hints.Client) {
	t.Helper()
	whole, deep := image.NewNRGBA(image.Rect(0, 0, 2, 2)), image.NewGray16(image.Rect(0, 0, 1, 1))
	whole.Set(0, 0, color.NRGBA{200, 100, 50, 9})
	whole.Set(1, 1, color.NRGBA{1, 2, 3, 255})
	deep.Set(0, 0, color.Gray16{Y: 300})
	got := send(t, c.FirstPixels, []any{whole, whole.SubImage(image.Rect(1, 1, 2, 2)), deep, [][]uint16{{7}}, []byte(nil)})
	equal(t, got, []string{"RGBA (200, 100, 50, 9)", "RGB (1, 2, 3)", "I;16 300", "I;16 7", ""})
}
